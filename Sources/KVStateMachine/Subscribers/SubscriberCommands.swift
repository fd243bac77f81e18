// SPDX-License-Identifier: Apache-2.0

package import Raft

/// `KV.SUBSCRIBERS member [changes]`, which changes one member's counts in the ``SubscriberTable``, or removes all of them.
///
/// The changes are ``Subscription``s with absolute counts, so a command that is applied twice does no harm.
enum SubscriberCommands: CommandFamily {
    /// The limit on the changes of one command, which is applied without a pause.
    fileprivate static var maximumBytes: Int { 64 << 10 }

    static let all: [CommandSpec] = [
        .storeWrite(
            660, "kv.subscribers", -2, [.admin, .noscript], .server, since: "1.0.0",
            "Record the numbers of a member's subscribers: member [changes]", syntax: "",
            keys: .none, from: .clusterWideClients
        ) { store, call throws(KVError) in
            guard let member = MemberID(UInt64(clamping: try call.integer())) else { throw .syntax }
            var counts: SubscriberCounts = SubscriberCounts()
            if !call.isEmpty {
                let changes: ByteView = call.next()
                guard call.isEmpty, changes.count <= maximumBytes else { throw .syntax }
                counts = store.subscribers[member]
                var reader: ByteReader = ByteReader(changes.bytes)
                while reader.remaining > 0 {
                    guard let change = try? Subscription(from: &reader) else { throw .syntax }
                    counts.set(change)
                }
                store.lookups.pass(bytes: 16 * changes.count)
            }
            store.subscribers[member] = counts
            return .ok
        }.ofMembers
    ]
}

extension SubscriberTable {
    /// Changes a member's counts towards a goal, as far as one command can.
    /// - Returns: The command that makes the same change in a store; nil if there is nothing to change.
    package mutating func advance(_ member: MemberID, to goal: SubscriberCounts) -> KVCommand? {
        var counts: SubscriberCounts = self[member]
        guard counts.digest != goal.digest else { return nil }
        let id: [UInt8] = Array(String(member.rawValue).utf8)
        guard goal.byteCount > 0 else {
            self[member] = goal
            return KVCommand(own: "kv.subscribers", id)
        }
        var writer: ByteWriter = ByteWriter()
        for change in counts.changes(to: goal, byteLimit: SubscriberCommands.maximumBytes) {
            change.write(to: &writer)
            counts.set(change)
        }
        self[member] = counts
        return KVCommand(own: "kv.subscribers", id, writer.bytes)
    }
}
