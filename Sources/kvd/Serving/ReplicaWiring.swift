// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import Raft
import SwiftRaftPlatform

/// Connects a node to its back end, its watches and the log. The directory, each data group and an unsharded member have one.
///
/// Confined to the node's event loop.
final class ReplicaWiring: @unchecked Sendable {
    /// What the process provides to its replicas.
    struct Process: Sendable {
        let write: @Sendable (Log.Level, LogRecord) -> Void
        let hasConnection: @Sendable (_ node: MemberID) -> Bool
    }

    /// How often the replica has learned of another leader.
    private(set) var leaderChanges: UInt64 = 0
    private let node: RaftNode<KVStore>
    private let backEnd: BackEnd
    private let group: GroupNumber
    private let process: Process
    private var stallWatch: DiskStallWatch?
    private var progress: ProgressLog?
    private var leader: MemberID?
    private var health: GroupHealth = GroupHealth()

    /// The caller passes the node's events to ``observe(_:)``.
    init(
        _ node: RaftNode<KVStore>, _ backEnd: BackEnd, _ files: POSIXFileSystem, group: GroupNumber,
        in process: Process
    ) {
        (self.node, self.backEnd, self.group, self.process) = (node, backEnd, group, process)
        // Until a state is loaded, the back end answers from an empty store.
        node.eventLoop.perform { [self] in
            node.assumeOnEventLoop().glance { self.backEnd.applied($0, at: .zero) }
        }
        // A weak reference would slow every entry. The node releases its watchers when it stops.
        node.watch { [self] store, context in
            self.backEnd.applied(store, at: context.appliedIndex)
        }
        node.observeContainment { [weak self] in self?.observe($0) }
        node.observeHealth { [weak self] in self?.observe($0) }
        backEnd.observeIndexes { [weak self] in self?.observeIndexes(from: $0, to: $1) }
        stallWatch = DiskStallWatch(node: node, loop: node.eventLoop) { [weak self] in
            self?.divertClients($0)
        }
        progress = ProgressLog(files, loop: node.eventLoop) { [weak self] member in
            process.hasConnection(self?.nodeID(of: member) ?? member)
        } inquire: { [weak self] body in
            // The back end needs it too, to tell whether a backup can be taken.
            self?.backEnd.refreshStatus()
            self?.node.status(body)
        } write: { [weak self] in
            self?.writeRoutine($0, $1)
        }
    }

    /// Takes the watches off the event loop, after the node has stopped.
    func close() {
        stallWatch?.stop()
        progress?.stop()
    }

    func observe(_ event: NodeEvent) {
        progress?.note(event)
        stallWatch?.note(event)
        if case .ready = event { backEnd.startServing() } else { backEnd.refreshStatus() }
        guard case .roleChanged(let state) = event else {
            return writeRoutine(event.level, LogRecord(event))
        }
        // An election has many steps. What counts is whether there is a leader.
        let isNew: Bool = exchange(&leader, with: state.leader) != state.leader
        if isNew, state.leader != nil { leaderChanges += 1 }
        write(
            isNew && (group == .directory || state.role == .leader) ? .info : .debug,
            LogRecord(event))
    }

    private func observe(_ event: ContainmentEvent) {
        backEnd.refreshStatus()
        guard case .halted(let halt) = event.kind else {
            return write(event.level, LogRecord(event))
        }
        write(event.level, LogRecord(ContainmentEvent(kind: .halted(halt.mapMembers(nodeID)))))
    }

    private func observe(_ new: GroupHealth) {
        let old: GroupHealth = exchange(&health, with: new)
        guard old != new else { return }
        backEnd.learn(new)
        backEnd.refreshStatus()
        for sick in new.degradedMembers where !old.degradedMembers.contains(sick) {
            write(
                .warning, "a member is degraded",
                [
                    "member": nodeID(of: sick.member), "cause": sick.cause.name,
                    "detail": sick.cause,
                ])
        }
        for sick in old.degradedMembers
        where !new.degradedMembers.contains(where: { $0.member == sick.member }) {
            write(
                .info, "a member no longer reports that it is degraded",
                ["member": nodeID(of: sick.member)])
        }
        for link in new.missingLinks where !old.missingLinks.contains(link) {
            write(
                .warning,
                "a link between two members is missing; check DNS, the firewall and the MTU",
                ["sender": nodeID(of: link.sender), "receiver": nodeID(of: link.receiver)])
        }
        if new.missingLinks.isEmpty, !old.missingLinks.isEmpty {
            write(.info, "no link between running members is missing")
        }
        if let index = new.lostEntry, old.lostEntry == nil {
            write(
                .error, "the leader is missing committed entries",
                ["index": index, "detail": HealthSummary.lostEntryAdvice])
        }
    }

    private func observeIndexes(from old: IndexStatus, to new: IndexStatus) {
        if let obstacle = new.obstacle {
            for name in new.blocked where old.obstacle != obstacle || !old.blocked.contains(name) {
                write(
                    .warning, "cannot build an index",
                    [
                        "name": String(decoding: name, as: UTF8.self),
                        "cause": obstacle.rawValue, "detail": obstacle.advice,
                    ])
            }
        } else if new.isRestoring != old.isRestoring {
            write(
                .info,
                new.isRestoring
                    ? LogRecord("building indexes", ["count": new.awaited.count])
                    : LogRecord("built the indexes"))
        } else if old.obstacle != nil {
            write(.info, "no index is blocked any more")
        }
    }

    private func divertClients(_ isDiverting: Bool) {
        if isDiverting {
            backEnd.divertClients()
            write(.warning, "sending clients to other members: the disk has stalled")
        } else {
            backEnd.endDiversion()
            write(.info, "serving clients again after a disk stall")
        }
        node.eventLoop.wake()
    }

    /// The address of a data group's member is the id of its node.
    private func nodeID(of member: MemberID) -> MemberID {
        guard group != .directory,
            let peer = node.assumeOnEventLoop().configuration?.members.first(where: {
                $0.id == member
            })
        else { return member }
        return UInt64(peer.address).flatMap { MemberID($0) } ?? member
    }

    /// With many groups, only trouble is worth a line by default.
    private func writeRoutine(_ level: Log.Level, _ record: LogRecord) {
        write(level == .info && group != .directory ? .debug : level, record)
    }

    private func write(_ level: Log.Level, _ message: String, _ fields: LogRecord.Fields = [:]) {
        write(level, LogRecord(message, fields))
    }

    private func write(_ level: Log.Level, _ record: LogRecord) {
        guard group != .directory else { return process.write(level, record) }
        let field: LogRecord.Field = LogRecord.Field(
            name: "group", value: "\(group)", isNumber: true)
        process.write(level, LogRecord(record.message, formatted: [field] + record.fields))
    }
}
