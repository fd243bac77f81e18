// SPDX-License-Identifier: Apache-2.0

/// Collects the first members of a new sorted set in a hash table, and then builds its trees in order.
///
/// That takes a fraction of the time of inserting them one by one. The building cannot pause, so the length of a slice bounds the table.
final class PendingScores {
    private struct Member {
        /// The ``ElementKey/word`` of the name, and the encoded score.
        let word: UInt64
        var score: UInt64
        let name: Range<Int>
    }

    private var members: [Member] = []
    private var names: [UInt8] = []
    /// Open addressing: an index in `members` plus 1, or 0 for a free slot. At most half of the slots are in use.
    private var slots: [UInt16]
    private let mostBytes: Int

    /// Clients can choose names with the same hash.
    private static var mostProbes: Int { 64 }

    init(expecting count: Int, sliceSteps: Int) {
        let steps: Int = min(sliceSteps, 256)
        let count: Int = max(1, min(count, 32 * steps))
        mostBytes = steps * Semantics.bytesPerStep
        slots = Array(
            repeating: 0, count: 1 << (Int.bitWidth - (2 * count - 1).leadingZeroBitCount))
        members.reserveCapacity(count)
        names.reserveCapacity(16 * count)
    }

    /// Sets a member's score.
    /// - Parameter score: Gets the old score, or nil for a new member.
    /// - Returns: False if the table has no space for the member. Nothing has changed then.
    func update(_ name: ByteView, _ score: (Double?) -> Double) -> Bool {
        assert(WorkProbe.note())
        guard name.count <= mostBytes - names.count else { return false }
        let word: UInt64 = ElementKey(name).word
        for probe in 0..<Self.mostProbes {
            let slot: Int = (Int(word >> 32) + probe) & (slots.count - 1)
            let index: Int = Int(slots[slot]) - 1
            guard index >= 0 else {
                guard members.count < slots.count / 2 else { return false }
                let range: Range<Int> = names.count..<names.count + name.count
                members.append(
                    Member(word: word, score: ElementKey.ordered(score(nil)), name: range))
                unsafe names.append(contentsOf: name.buffer)
                slots[slot] = UInt16(members.count)
                return true
            }
            let member: Member = members[index]
            guard member.word == word, names.withView({ $0[member.name] == name }) else { continue }
            members[index].score = ElementKey.ordered(
                score(ElementKey.score(ofOrdered: member.score)))
            return true
        }
        return false
    }

    /// Fills an empty sorted set. The table must not be used afterwards.
    /// - Parameter withIndex: False if the set is neither stored nor changed, and no member is looked up by name.
    func move(to set: PackedTree, withIndex: Bool) {
        guard !members.isEmpty else { return }
        // Two length bytes and a score.
        let byteCount: Int =
            names.count + members.reduce(0) { $0 + 10 - $1.score.trailingZeroBitCount / 8 }
        names.withView { names in
            var builder: TreeBuilder = TreeBuilder(
                .sortedSet, byteCount: byteCount, in: set.allocator)
            for member in sorted(by: { $0.score }, names) {
                ElementKey(score: member.score, names[member.name]).withElement(.sortedSet) {
                    builder.append($0)
                }
            }
            set.replaceRoot(with: builder.finish())
            guard withIndex, !set.isSmall else { return }
            builder = TreeBuilder(
                .nameIndex, byteCount: byteCount + members.count * Element.hashBytes,
                in: set.allocator)
            for member in sorted(by: { $0.word }, names) {
                ElementKey(score: member.score, .empty).withScore { score in
                    ElementKey(names[member.name]).withElement(.nameIndex, score) {
                        builder.append($0)
                    }
                }
            }
            set.replaceSecondary(with: PackedTree(root: builder.finish(), secondary: nil))
        }
    }

    /// The members in the order of a number, and then of their names.
    @inline(__always)
    private func sorted(by number: (Member) -> UInt64, _ names: ByteView) -> [Member] {
        members.sorted {
            number($0) != number($1) ? number($0) < number($1) : names[$0.name] < names[$1.name]
        }
    }
}
