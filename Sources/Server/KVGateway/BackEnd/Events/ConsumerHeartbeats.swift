// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Records in the log that a consumer polls a stream without new entries. It owns no state of its own.
///
/// Such an `XREADGROUP` waits outside the log. Without a heartbeat, `XINFO CONSUMERS` would show its consumer as dead.
struct ConsumerHeartbeats {
    let member: MemberState
    let writes: WriteBatcher

    /// A consumer that was seen within so many milliseconds needs no heartbeat.
    private static var interval: Int64 { 1000 }
    /// The limit on the heartbeats of one poll. Each repeats the names of the group and the consumer.
    private static var maximumBytes: Int { 1 << 20 }

    /// The heartbeats that a command needs.
    func due(for blocked: BlockedCommand, in store: borrowing KVStore) -> [KVCommand] {
        guard let consumer = blocked.consumer, !member.refusesGrowth, !member.isStandby,
            member.view.supports(StoreFeature.clusterWideClients.version)
        else { return [] }
        var (commands, byteCount): ([KVCommand], Int) = ([], 0)
        for awaited in blocked.keys where byteCount < Self.maximumBytes {
            guard
                let command = awaited.subject.heartbeat(
                    of: consumer, unlessSeenAfter: member.clusterTime - Self.interval,
                    under: awaited.key.name, in: awaited.key.database, of: store)
            else { continue }
            byteCount += command.encoded.count
            commands.append(command)
        }
        return commands
    }

    /// Proposes a command's heartbeats, at most once.
    /// - Parameter completion: Called when they have been applied or have failed.
    /// - Returns: False if none was due.
    func propose(
        for blocked: BlockedCommand, in store: borrowing KVStore, completion: @escaping () -> Void
    ) -> Bool {
        let commands: [KVCommand] = due(for: blocked, in: store)
        guard !commands.isEmpty else { return false }
        blocked.consumer = nil
        let (route, pending): (SlotRoute, Countdown) = (blocked.ticket.route, Countdown(completion))
        for command in commands {
            pending.enter()
            writes.append(own: route.isRouted ? command.routed(route) : command) { _ in
                pending.leave()
            }
        }
        pending.leave()
        return true
    }
}
