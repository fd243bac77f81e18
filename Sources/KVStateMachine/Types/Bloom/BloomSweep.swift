// SPDX-License-Identifier: Apache-2.0

/// Tests or sets the bits of many items in one layer of a filter. It works in slices, and visits each block once, in order.
///
/// Each call of ``proceed(_:on:)`` does one kind of work, so that a probe can precede every access to the filter.
struct BloomSweep {
    /// An item, and its position among the items of its command.
    typealias Candidate = (item: BloomFilter.Item, position: Int)

    enum Mode {
        case lookup
        /// Finds out what `addition` would do, and changes nothing.
        case trial
        case addition
    }

    /// A command that writes must not retain the tree's nodes, or each change would copy them.
    enum Filter {
        case reading(Elements)
        case writing(PackedTree)

        var elements: Elements {
            switch self {
            case .reading(let elements): elements
            case .writing(let tree): tree.elements
            }
        }
    }

    private enum Stage {
        case collecting(count: Int)
        case sorting
        case visiting(count: Int)
    }

    let mode: Mode
    /// For each candidate, whether one of its bits is clear. Except in a lookup, the bits of earlier candidates count as set.
    private(set) var isNew: [Bool]
    private let layer: BloomFilter.Layer
    private let candidates: ArraySlice<Candidate>
    /// The layer is swept in ranges of this many bits, which bounds the memory of `accesses`.
    private let rangeBits: Int
    private var rangeStart: Int
    /// The accesses to the current range. Each is the offset of a bit, followed by the index of a candidate.
    private var accesses: MergeSort<Int> = MergeSort()
    private var stage: Stage = .collecting(count: 0)

    /// Enough for ``BloomCost/maximumLookups`` candidates.
    private static var indexBits: Int { 26 }
    private static var accessesPerRange: Int { 1 << 18 }
    /// Each range computes the bits of all candidates again.
    private static var maximumRanges: Int { 32 }
    private static var accessesPerStep: Int { 32 }

    init(_ mode: Mode, of candidates: ArraySlice<Candidate>, in layer: BloomFilter.Layer) {
        (self.mode, self.candidates, self.layer) = (mode, candidates, layer)
        isNew = Array(repeating: false, count: candidates.count)
        let rangeCount: Int = candidates.count * Int(layer.hashCount) / Self.accessesPerRange + 1
        rangeBits = 8 * layer.byteCount / min(rangeCount, Self.maximumRanges) + 1
        rangeStart = 8 * layer.start
    }

    /// - Returns: Whether the sweep is complete.
    mutating func proceed(_ steps: inout Int, on filter: Filter) -> Bool {
        switch stage {
        case .collecting(let count):
            let end: Int = collect(from: count, &steps)
            stage = end < candidates.count ? .collecting(count: end) : .sorting
        case .sorting:
            let budget: Int = min(steps, 1 << 20) * Self.accessesPerStep
            var left: Int = budget
            let isSorted: Bool = accesses.proceed(&left) { one, other, _ in one < other }
            if isSorted { stage = .visiting(count: 0) }
            steps -= (budget - left) / Self.accessesPerStep
        case .visiting(var count):
            while steps > 0, count < accesses.items.count {
                let group: Range<Int> = accessesOfBlock(from: count)
                visit(group, in: filter)
                (count, steps) = (group.upperBound, steps - Self.steps(for: group))
            }
            stage = .visiting(count: count)
            guard count == accesses.items.count else { return false }
            (accesses, stage) = (MergeSort(), .collecting(count: 0))
            rangeStart += rangeBits
        }
        return rangeStart >= 8 * (layer.start + layer.byteCount)
    }

    /// Accesses the blocks of the next slice.
    func probe(_ elements: Elements, steps: Int) {
        guard case .visiting(var count) = stage else { return }
        var left: Int = steps
        while left > 0, count < accesses.items.count {
            let group: Range<Int> = accessesOfBlock(from: count)
            _ = BloomBlock.find(block(of: count), in: elements)
            (count, left) = (group.upperBound, left - Self.steps(for: group))
        }
    }

    /// - Returns: The index of the next candidate.
    private mutating func collect(from start: Int, _ steps: inout Int) -> Int {
        var index: Int = start
        while steps > 0, index < candidates.count {
            let count: Int = max(1, Self.accessesPerStep / Int(layer.hashCount))
            for (item, _) in candidates.dropFirst(index).prefix(count) {
                for hash in 0..<layer.hashCount {
                    let bit: Int = layer.offset(ofBit: hash, of: item)
                    guard bit >= rangeStart, bit < rangeStart + rangeBits else { continue }
                    accesses.items.append(bit << Self.indexBits | index)
                }
                index += 1
            }
            steps -= 1 + Int(layer.hashCount) / Self.accessesPerStep
        }
        return index
    }

    private func block(of access: Int) -> Int {
        BloomBlock.number(holding: (accesses.items[access] >> Self.indexBits) / 8)
    }

    private func accessesOfBlock(from start: Int) -> Range<Int> {
        let number: Int = block(of: start)
        var end: Int = start + 1
        while end < accesses.items.count, block(of: end) == number { end += 1 }
        return start..<end
    }

    private static func steps(for group: Range<Int>) -> Int { 1 + group.count / accessesPerStep }

    /// The position of an access in its block.
    private static func bit(of access: Int) -> (byte: Int, mask: UInt8) {
        let offset: Int = access >> indexBits
        return (offset / 8 % BloomBlock.byteCount, 1 &<< UInt8(offset % 8))
    }

    private mutating func visit(_ group: Range<Int>, in filter: Filter) {
        let number: Int = block(of: group.lowerBound)
        let old: (place: Int, bytes: ByteView?) = BloomBlock.find(number, in: filter.elements)
        var lastClear: Int?
        for access in accesses.items[group] {
            let (byte, mask): (Int, UInt8) = Self.bit(of: access)
            guard (old.bytes?[byte] ?? 0) & mask == 0 else { continue }
            // The accesses to one bit are in the order of their candidates, and the first one sets it.
            if mode == .lookup || lastClear != access >> Self.indexBits {
                isNew[access % (1 << Self.indexBits)] = true
            }
            lastClear = access >> Self.indexBits
        }
        guard mode == .addition, lastClear != nil, case .writing(let tree) = filter else { return }
        unsafe BloomBlock.change(number, old, in: tree) { block in
            for access in accesses.items[group] {
                let (byte, mask): (Int, UInt8) = Self.bit(of: access)
                unsafe block[byte] |= mask
            }
            return true
        }
    }
}
