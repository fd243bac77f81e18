// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The entries of one directory: those that are durable, those that are visible, and the unsynced changes.
struct SimulatedDirectory {
    enum Target: Hashable {
        case file(Int)
        case directory
    }

    /// The effect of one directory operation: the new target of each name that it changes, or nil for a removed name.
    struct Change {
        let names: [(name: String, target: Target?)]
    }

    /// The directory entries that survive a power failure. For determinism, sort them before you iterate over them.
    var durable: [String: Target] = [:]
    var visible: [String: Target] = [:]
    var pending: [Change] = []

    mutating func change(_ names: [(name: String, target: Target?)]) {
        for (name, target) in names { visible[name] = target }
        pending.append(Change(names: names))
    }

    mutating func sync() {
        durable = visible
        pending.removeAll()
    }

    /// Simulates a power failure, keeping the unsynced changes that the policy allows.
    ///
    /// With `anySubset`, each name independently keeps a prefix of the changes made to it. So a renamed file may
    /// survive under both names or, if the new name was unused, under neither. A name that a rename replaces refers to
    /// the old file or the new one, and never disappears. Every journaling file system guarantees that.
    /// - Returns: The new names of the renamed files that have lost both names.
    mutating func settle(_ policy: CrashPolicy, _ random: inout SplitMix64) -> [String] {
        switch policy.survival {
        case .nothing, .prefix, .everything:
            for change in pending.prefix(policy.survivors(of: pending.count, &random)) {
                for (name, target) in change.names { durable[name] = target }
            }
        case .anySubset:
            var settled: [String] = []
            for change in pending {
                for (name, _) in change.names where !settled.contains(name) {
                    settled.append(name)
                    settle(name, &random)
                }
            }
        }
        let renames: [Change] = pending.filter { $0.names.count == 2 }
        let lost: [Change] = renames.filter { $0.names.allSatisfy { durable[$0.name] == nil } }
        visible = durable
        pending.removeAll()
        return lost.map { $0.names[1].name }
    }

    private mutating func settle(_ name: String, _ random: inout SplitMix64) {
        let states = pending.flatMap { $0.names.filter { $0.name == name } }
        let survivors = random.next(below: UInt64(states.count) + 1)
        if survivors > 0 { durable[name] = states[Int(survivors) - 1].target }
    }
}
