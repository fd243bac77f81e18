// SPDX-License-Identifier: Apache-2.0

package import Raft

// A gateway lets a command in by its length. What adds more than that is stopped where it is applied, and as all members have
// to stop the same commands, by a limit that stands in the log.
extension CommandSpec {
    static let dataLimits: [CommandSpec] = [
        .write(
            312, "kv.datalimit", -2, [.admin, .noscript], .server, since: "1.0.0",
            "Record a limit on data in bytes, or 0 for none: bytes [member]", syntax: "",
            keys: .none,
            from: KVStore.dataLimitVersion
        ) { store, call throws(KVError) in
            let bytes = Int(max(0, try call.integer()))
            // Up to machine version 8 there is one limit, and the latest command wins.
            guard !call.isEmpty else {
                store.dataLimit = bytes
                return .ok
            }
            guard let member = MemberID(UInt64(clamping: try call.integer())), call.isEmpty else {
                throw .syntax
            }
            store.memberLimits.data[member] = bytes
            store.dataLimit = store.memberLimits.data.smallest() ?? 0
            return .ok
        }.spanning.ofMembers.withOptions(from: KVStore.memberLimitsVersion)
    ]
}

extension KVStore {
    /// The machine version that knows of ``dataLimit``.
    package static let dataLimitVersion: MachineVersion = 8
    /// The machine version that records a limit per member: ``memberLimits``.
    package static let memberLimitsVersion: MachineVersion = 9

    /// Whether a command is not to be begun, as there is too much data and no gateway could tell what it adds.
    ///
    /// A script itself runs: it may be about to make room.
    @inline(never)
    func isTooFull(for call: CommandCall) -> Bool {
        let command = call.command
        let isUnmeasured =
            command.expands ? !command.isScript : call.turn > 0 && command.makesDataGrow
        return isUnmeasured && datasetBytes - dataMargin > dataLimit
    }

    /// ``Statistics/datasetBytes`` without the other figures.
    package var datasetBytes: Int {
        var sum = shards.datasetBytes
        for other in databases { sum += other?.store.shards.datasetBytes ?? 0 }
        return sum
    }
}
