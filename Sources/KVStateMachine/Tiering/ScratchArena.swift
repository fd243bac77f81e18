// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Holds copies of the bytes that a long command collects, so that their values can be evicted while it runs.
///
/// Its memory counts as the store's, so the cache shrinks by as much.
@safe final class ScratchArena {
    private let allocator: SlabAllocator
    private var blocks: [UnsafeMutableRawBufferPointer] = unsafe []
    /// What is left of the last shared block.
    private var free: UnsafeMutableRawBufferPointer = unsafe UnsafeMutableRawBufferPointer(
        start: nil, count: 0)
    /// How many more bytes it may copy. One long value may be collected any number of times.
    private var room: Int
    private var countedBytes: Int = 0

    private static var blockBytes: Int { 8 << 10 }

    /// - Returns: nil if the store has no value files.
    convenience init?(in allocator: SlabAllocator) {
        guard let cache = allocator.cache else { return nil }
        self.init(in: allocator, room: max(cache.files.budget.bytes, KVStore.maximumReplyBytes))
    }

    init(in allocator: SlabAllocator, room: Int) { (self.allocator, self.room) = (allocator, room) }

    var isFull: Bool { room < 0 }

    deinit {
        while let block = unsafe blocks.popLast() {
            if let start = block.baseAddress { unsafe allocator.free(start, block.count) }
        }
        allocator.nodeBytes -= countedBytes
    }

    /// The values to pin for a command that reads a collection, and retains only the results of ``copy(_:)``.
    func pinned(reading elements: Elements) -> PinnedValues {
        room < 0 ? .all : PinnedValues([elements])
    }

    /// - Returns: A view that is valid as long as the arena; the same view once the arena is full.
    func copy(_ bytes: ByteView) -> ByteView {
        guard bytes.count > 0 else { return .empty }
        room -= bytes.count
        guard room >= 0 else { return bytes }
        let isLong: Bool = bytes.count > Self.blockBytes / 8
        if !isLong, unsafe free.count < bytes.count { unsafe free = allocate(Self.blockBytes) }
        let target: UnsafeMutableRawBufferPointer = unsafe isLong ? allocate(bytes.count) : free
        unsafe target.copyMemory(from: bytes.buffer)
        if !isLong { unsafe free = UnsafeMutableRawBufferPointer(rebasing: free[bytes.count...]) }
        return unsafe ByteView(UnsafeRawBufferPointer(rebasing: target[..<bytes.count]))
    }

    /// Counts memory that the command holds elsewhere.
    func count(_ bytes: Int) {
        countedBytes += bytes
        allocator.nodeBytes += bytes
    }

    @unsafe private func allocate(_ count: Int) -> UnsafeMutableRawBufferPointer {
        let bytes: Int = SlabAllocator.blockBytes(for: count)
        unsafe blocks.append(
            UnsafeMutableRawBufferPointer(start: allocator.allocate(bytes), count: bytes))
        return unsafe blocks[blocks.count - 1]
    }
}
