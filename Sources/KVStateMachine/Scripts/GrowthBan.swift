// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Keeps the next script of a log entry from adding data, because memory or disks are full.
///
/// Other scripts say so with ``CommandID/lacksRoom``. One with a token cannot, because its retries must have the same bytes.
/// A ban ends with its entry, so it is not part of the state.
package struct GrowthBan: CommandFamily {
    private let index: LogIndex
    /// A retry does not run, so the next script may be another one.
    private let script: UInt64

    static let all: [CommandSpec] = [
        .storeWrite(
            656, "kv.nogrowth", 2, [.admin, .noscript], .server, since: "1.0.0",
            "Keep the next script from adding data: digest", syntax: "", keys: .none,
            from: .scriptSettings
        ) { store, call throws(KVError) in
            store.scripting.growthBan = GrowthBan(
                index: store.index, script: UInt64(bitPattern: try call.integer()))
            return .ok
        }.ofMembers
    ]

    /// The command to log directly before a script with these arguments.
    package static func command(for arguments: UnsafeRawBufferPointer) -> KVCommand {
        let digest: Int64 = Int64(bitPattern: unsafe ValueDigest(ByteView(arguments)).rawValue)
        return KVCommand(own: "kv.nogrowth", Array(String(digest).utf8))
    }

    func applies(to call: CommandCall, at index: LogIndex) -> Bool {
        index == self.index && ValueDigest(call.arguments).rawValue == script
    }
}
