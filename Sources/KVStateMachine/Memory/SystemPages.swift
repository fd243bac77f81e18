// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftPages

/// Memory that comes directly from the kernel, so that freeing it lowers the process's resident size.
enum SystemPages {
    /// Arrays of at least this size are mapped. Freed by malloc, they would leave holes that nothing fills.
    private static let smallestMappedArray = 128 << 10

    /// Maps memory. Stops the process if there is none, as any allocation does.
    @unsafe static func map(_ bytes: Int) -> UnsafeMutableRawPointer {
        guard let start = unsafe cpages_map(bytes) else {
            preconditionFailure("out of memory: cannot map \(bytes) bytes")
        }
        return unsafe start
    }

    @unsafe static func unmap(_ start: UnsafeMutableRawPointer, _ bytes: Int) {
        unsafe cpages_unmap(start, bytes)
    }

    /// Returns the physical memory of the whole pages within a part of a mapping. It stays usable, but its contents are lost.
    @unsafe static func discard(_ start: UnsafeMutableRawPointer, _ bytes: Int) {
        unsafe cpages_discard(start, bytes)
    }

    /// The same for a block that is about to go back to malloc.
    @unsafe static func adviseUnused(_ start: UnsafeMutableRawPointer, _ bytes: Int) {
        unsafe cpages_advise_unused(start, bytes)
    }

    /// Asks for huge pages for an allocation that is large enough to have its own mapping.
    @unsafe static func preferHuge(_ start: UnsafeMutableRawPointer, _ bytes: Int) {
        if bytes > LongValues.threshold { unsafe cpages_prefer_huge(start, bytes) }
    }

    /// Allocates an uninitialized array, which is mapped if it is large.
    @unsafe static func allocate<Item>(_: Item.Type, count: Int) -> UnsafeMutablePointer<Item> {
        let bytes = count * MemoryLayout<Item>.stride
        guard bytes >= smallestMappedArray else { return .allocate(capacity: count) }
        return unsafe map(bytes).bindMemory(to: Item.self, capacity: count)
    }

    /// Frees an array that ``allocate(_:count:)`` returned for the same count.
    @unsafe static func free<Item>(_ items: UnsafeMutablePointer<Item>, count: Int) {
        let bytes = count * MemoryLayout<Item>.stride
        guard bytes >= smallestMappedArray else { return unsafe items.deallocate() }
        unsafe unmap(items, bytes)
    }
}
