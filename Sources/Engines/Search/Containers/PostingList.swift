// SPDX-License-Identifier: Apache-2.0

/// The documents that have a term, with its frequency in each, in ascending order. The owner has to call ``free()``.
///
/// A posting is a varint with twice the distance from the previous id. If that is odd, the frequency follows; otherwise it is 1.
/// The postings are in short blocks, so that a change in the middle moves few bytes.
struct PostingList {
    /// The blocks before the last one. None is empty.
    private var blocks: [PostingBlock] = []
    /// Empty only if the list is.
    private var tail: PostingBlock = PostingBlock()

    var isEmpty: Bool { tail.used == 0 }
    var blockCount: Int { blocks.count + 1 }

    /// Fetches the memory to which the next posting is appended.
    @inline(__always)
    func prefetch() { unsafe RawBytes(tail.memory.start + Int(tail.used), count: 1).prefetch() }

    func free() {
        for block in blocks { block.memory.free() }
        tail.memory.free()
    }

    /// The first block that has an id at or after `id`. It is valid until the list changes.
    func block(reaching id: Int) -> PostingBlock? {
        guard !isEmpty, id <= tail.last else { return nil }
        return self[index(of: id)]
    }

    func frequency(in id: Int) -> Int {
        var found: Int = 0
        block(reaching: id)?.visit { if $0 == id { found = $1 } }
        return found
    }

    /// Adds, changes or, for the frequency 0, removes a posting.
    @inline(__always)
    mutating func set(_ id: Int, frequency: Int) {
        guard frequency > 0, isEmpty || id > tail.last else { return change(id, frequency) }
        if tail.used > PostingBlock.fullBytes - 8 {
            blocks.append(exchange(&tail, with: PostingBlock()))
        }
        tail.append(id, frequency)
    }

    private func index(of id: Int) -> Int { partition(blocks.count) { blocks[$0].last < id } }

    private subscript(index: Int) -> PostingBlock {
        get { index < blocks.count ? blocks[index] : tail }
        set { if index < blocks.count { blocks[index] = newValue } else { tail = newValue } }
    }

    private mutating func change(_ id: Int, _ frequency: Int) {
        let index: Int = index(of: id)
        self[index].change(id, frequency)
        let block: PostingBlock = self[index]
        if block.used > PostingBlock.fullBytes {
            var (low, high): (PostingBlock, PostingBlock) = (PostingBlock(), PostingBlock())
            block.visit {
                if low.used < block.used / 2 { low.append($0, $1) } else { high.append($0, $1) }
            }
            self[index] = high
            blocks.insert(low, at: index)
            block.memory.free()
        } else if block.used == 0
            || index > 0 && block.used + blocks[index - 1].used < PostingBlock.fullBytes / 2
        {
            block.visit { blocks[index - 1].append($0, $1) }
            block.memory.free()
            if index < blocks.count {
                blocks.remove(at: index)
            } else {
                tail = blocks.popLast() ?? PostingBlock()
            }
        }
    }
}

/// Consecutive postings. The distance of the first is from 0.
@safe struct PostingBlock {
    @unsafe private var start: UnsafeMutableRawPointer = unsafe RawBytes.empty.start
    private(set) var last: UInt32 = 0
    private(set) var used: UInt16 = 0
    private var capacity: UInt16 = 0

    fileprivate static var fullBytes: UInt16 { 248 }

    fileprivate init() {}

    fileprivate var memory: RawBytes { unsafe RawBytes(start, count: Int(capacity)) }

    @inline(__always)
    func visit(_ body: (_ id: Int, _ frequency: Int) -> Void) {
        var (offset, id): (Int, Int) = (0, 0)
        while offset < used {
            let frequency: Int = read(&id, at: &offset)
            body(id, frequency)
        }
    }

    @inline(__always)
    fileprivate mutating func append(_ id: Int, _ frequency: Int) {
        var offset: Int = Int(used)
        reserve(offset &+ Self.length(id &- Int(last), frequency))
        write(id &- Int(last), frequency, at: &offset)
        (last, used) = (UInt32(id), UInt16(offset))
    }

    /// Rewrites the posting of an id, and the distance of the next one.
    fileprivate mutating func change(_ id: Int, _ frequency: Int) {
        var (previous, begin, end, next, nextFrequency): (Int, Int, Int, Int, Int) = (0, 0, 0, 0, 0)
        while end < used, next <= id {
            nextFrequency = read(&next, at: &end)
            if next < id { (previous, begin) = (next, end) }
        }
        let before: Int = frequency > 0 ? id : previous
        let length: Int =
            (frequency > 0 ? Self.length(id - previous, frequency) : 0)
            + (next > id ? Self.length(next - before, nextFrequency) : 0)
        let total: Int = begin + length + Int(used) - end
        reserve(total)
        memory.copy(memory[end..<Int(used)], to: begin + length)
        if frequency > 0 { write(id - previous, frequency, at: &begin) }
        if next > id {
            write(next - before, nextFrequency, at: &begin)
        } else {
            last = UInt32(before)
        }
        used = UInt16(total)
    }

    @inline(__always)
    private func read(_ id: inout Int, at offset: inout Int) -> Int {
        let number: Int = memory.varint(at: &offset)
        id &+= number >> 1
        return number & 1 == 0 ? 1 : memory.varint(at: &offset)
    }

    @inline(__always)
    private func write(_ distance: Int, _ frequency: Int, at offset: inout Int) {
        memory.store(varint: distance << 1 | (frequency > 1 ? 1 : 0), at: &offset)
        if frequency > 1 { memory.store(varint: frequency, at: &offset) }
    }

    @inline(__always)
    private static func length(_ distance: Int, _ frequency: Int) -> Int {
        (distance << 1).varintLength &+ (frequency > 1 ? frequency.varintLength : 0)
    }

    @inline(__always)
    private mutating func reserve(_ count: Int) { if count > capacity { grow(to: count) } }

    /// The capacities fill the chunks of malloc.
    private mutating func grow(to count: Int) {
        let larger: RawBytes = RawBytes(allocating: (count + 39) / 32 * 32 - 8)
        larger.copy(memory[0..<Int(used)], to: 0)
        memory.free()
        unsafe start = larger.start
        capacity = UInt16(larger.count)
    }
}
