// SPDX-License-Identifier: Apache-2.0

import Linearizability
import Raft

/// Makes random transactions over a few lists and registers. Every written value is unique.
struct TransactionGenerator {
    private static let keysPerType: Int = 3
    /// A read returns the whole list, so a new list replaces one that has had this many appends.
    private static let appendsPerList: Int = 64

    private var random: SplitMix64
    private var lastValue: Int = 0
    private var listCount: Int = keysPerType
    private var activeLists: [(number: Int, appends: Int)] = (0..<keysPerType).map { ($0, 0) }

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    /// Every list that a transaction may have used.
    var lists: [String] { (0..<listCount).map { "list:\($0)" } }

    /// Every key that a transaction may have used.
    var keys: [String] { lists + (0..<Self.keysPerType).map { "register:\($0)" } }

    /// The steps of one transaction. Its reads are empty.
    mutating func next() -> [RecordedTransaction.Step] {
        (0...random.next() % 4).map { _ in step() }
    }

    private mutating func step() -> RecordedTransaction.Step {
        let slot: Int = Int(random.next() % UInt64(Self.keysPerType))
        let list: String = "list:\(activeLists[slot].number)"
        lastValue += 1
        switch random.next() % 6 {
        case 0: return .read(key: "register:\(slot)", value: nil)
        case 1: return .write(key: "register:\(slot)", value: lastValue)
        case 2, 3: return .readList(key: list, values: [])
        default:
            activeLists[slot].appends += 1
            if activeLists[slot].appends == Self.appendsPerList {
                activeLists[slot] = (listCount, 0)
                listCount += 1
            }
            return .append(key: list, value: lastValue)
        }
    }
}
