// SPDX-License-Identifier: Apache-2.0

/// The milliseconds by which cluster time is ahead of the time that clients see.
///
/// Cluster time cannot go back after a start with wrong clocks. So the store keeps all times in cluster time, and converts the
/// absolute times in commands and replies. The remaining time of a TTL does not change.
package enum ClockLead: CommandFamily {
    static let all: [CommandSpec] = [
        .storeWrite(
            661, "kv.clocklead", 2, [.admin, .noscript], .server, since: "1.0.0",
            "Record how far cluster time is ahead of the wall clocks: milliseconds", syntax: "",
            keys: .none, from: .release4Commands
        ) { store, call throws(KVError) in
            let lead: Int64 = try call.integer()
            guard lead >= 0, lead <= store.now else { throw .syntax }
            store.clock.lead = lead
            return .ok
        }.ofMembers
    ]

    package static func command(_ milliseconds: Int64) -> KVCommand {
        KVCommand(own: "kv.clocklead", Array(String(milliseconds).utf8))
    }
}

extension KVStore {
    /// See ``ClockLead``.
    package var clockLead: Int64 { clock.lead }
}

extension CommandCall {
    /// The time of the command as clients see it.
    var clientTime: Int64 { now &- lead }
}

extension Int64 {
    /// Converts a client's time to cluster time. The largest number stands for no time, so it is never the result.
    func adding(lead: Int64) -> Int64 { lead == 0 ? self : Swift.min(self, .max - 1 - lead) + lead }
}
