// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Keeps the next script of a log entry from adding data, because memory or disks are full.
///
/// Other scripts carry the ban in ``CommandID/lacksRoom``. A script with a token cannot, because its retries must have
/// the same bytes.
/// A ban ends with its entry, so it is not part of the state.
package struct GrowthBan: CommandFamily {
    private let index: LogIndex
    /// The digest of the banned script's arguments. A deduplicated retry does not run, so the next script may be
    /// another one.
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

    /// True if the command is a script that may write, or a transaction that contains only such a script.
    package static func covers(_ command: CommandID, _ arguments: UnsafeRawBufferPointer) -> Bool {
        CommandCall(command, unsafe ByteView(arguments), now: 0).onlyScript != nil
    }

    /// The command to log directly before such a command.
    package static func command(for command: CommandID, _ arguments: UnsafeRawBufferPointer)
        -> KVCommand
    {
        let call: CommandCall = CommandCall(command, unsafe ByteView(arguments), now: 0)
        let digest: UInt64 = ValueDigest((call.onlyScript ?? call).arguments).rawValue
        return KVCommand(own: "kv.nogrowth", Array(String(Int64(bitPattern: digest)).utf8))
    }

    func applies(to call: CommandCall, at index: LogIndex) -> Bool {
        index == self.index && ValueDigest(call.arguments).rawValue == script
    }
}

extension CommandCall {
    /// The writing script that this command is, or that is its only item. `KVClient` wraps each script in a
    /// transaction.
    var onlyScript: CommandCall? {
        if command.isWritingScript { return self }
        var rest: CommandCall = self
        guard command.kind == .transaction, !rest.isEmpty, case .command(let first) = rest.item(),
            rest.isEmpty, first.command.isWritingScript
        else { return nil }
        return first
    }
}
