// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import RESP
import Raft
import RaftSimulation
import Testing

@testable import KVSimulation

/// A simulated cluster with two groups on separate nodes, in which a test moves the slot of the hash tag `{a}`.
final class MoveScript {
    let cluster: ShardedCluster
    let slot: UInt16 = ShardedWorkloads.tagSlots[0]
    /// The group that owns the slot at first, and the other one.
    let source: GroupNumber = 2
    let target: GroupNumber = 1

    /// - Parameter prepare: Called before the nodes start.
    init(
        settings change: (inout ClusterSettings) -> Void = { _ in },
        profile adjust: (inout SimulationProfile) -> Void = { _ in },
        prepare: (ShardedCluster) -> Void = { _ in }
    ) throws {
        var settings: ClusterSettings = ClusterSettings()
        var profile = SimulationProfile()
        (profile.members, settings.groupCount, profile.member.clockOffsetMilliseconds) = (6, 2, 0)
        adjust(&profile)
        change(&settings)
        cluster = ShardedCluster(settings, profile)
        prepare(cluster)
        cluster.directory.start()
        try waitUntilSettled()
        try #require(owner == source && nodes(of: target).map(\.rawValue) == [1, 2, 3])
    }

    var owner: GroupNumber? { cluster.groups.map?.owners[slot].group }
    var outgoing: GroupSlots.Outgoing? { cluster.groups.slots[source]?.outgoing }
    var incoming: GroupSlots.Incoming? { cluster.groups.slots[target]?.incoming }

    func nodes(of group: GroupNumber) -> [MemberID] {
        cluster.groups.map?.group(group)?.replicas.map(\.node) ?? []
    }

    func leader(of group: GroupNumber) throws -> MemberID {
        try #require(cluster.leader(of: group)).nodeID
    }

    func followers(of group: GroupNumber) throws -> [MemberID] {
        let leader: MemberID = try leader(of: group)
        return nodes(of: group).filter { $0 != leader }
    }

    func connect(to node: MemberID, _ kind: FrontEnd.Kind = .proxy) -> ClientConnection {
        ClientConnection(to: node, kind: kind, in: cluster)
    }

    /// Sends commands, whose words are separated by spaces, and waits for the replies.
    /// - Parameter connection: nil to retry through the proxy port of the target's first node until all succeed.
    @discardableResult
    func call(_ lines: String..., on connection: ClientConnection? = nil) -> [String] {
        let commands: [[String]] = lines.map(Self.words)
        return
            (connection.map { cluster.call(commands, on: $0) } ?? cluster.callUntilServed(commands))
            .map(\.outline)
    }

    /// Sends a command without waiting.
    /// - Returns: A function that waits for the reply.
    func send(_ line: String, on connection: ClientConnection) -> () throws -> String {
        var result: CallResult?
        connection.call([Self.words(line)]) { result = $0 }
        return { [self] in
            try run { result != nil }
            return result?.replies.first?.outline ?? "closed"
        }
    }

    /// Asks for the move, and returns before it has started.
    func requestMove(to group: GroupNumber? = nil) {
        connect(to: nodes(of: target)[0]).call([
            Self.words("KV.GROUP MOVE \(slot) \(slot) \(group ?? target)")
        ]) { _ in }
    }

    /// Moves the slot, and waits until the directory has recorded that.
    func move(to group: GroupNumber? = nil) throws {
        requestMove(to: group)
        try run { owner == group ?? target }
    }

    /// Starts the move, and stops it after the target has staged its first chunk.
    func holdMoveDuringCopy() throws {
        requestMove()
        try run { incoming?.stage == .receiving }
        dropPackets(from: target, to: source)
    }

    /// Drops the gateways' packets between two groups' nodes, but no Raft messages.
    func dropPackets(from sender: GroupNumber, to receiver: GroupNumber) {
        let (senders, receivers) = (nodes(of: sender), nodes(of: receiver))
        cluster.directory.hosting?.drops = { from, to, message in
            guard case .packet = message else { return false }
            return senders.contains(from) && receivers.contains(to)
        }
    }

    func isolate(_ node: MemberID) {
        cluster.directory.inject(.partition(.isolate(.member(node)), lasting: .seconds(3600)))
    }

    func cutPowerEverywhere() {
        for node in cluster.nodeIDs {
            cluster.directory.inject(
                .crash(.member(node), .powerCut(CrashPolicy(.nothing)), downFor: nil))
        }
        cluster.directory.start()
    }

    func run(milliseconds: UInt64) { cluster.scheduler.run(for: .milliseconds(milliseconds)) }

    func run(sourceLocation: SourceLocation = #_sourceLocation, until isDone: () -> Bool) throws {
        let isReached: Bool = cluster.scheduler.run(for: .seconds(10), until: isDone)
        try #require(cluster.directory.failure == nil, sourceLocation: sourceLocation)
        try #require(isReached, sourceLocation: sourceLocation)
    }

    /// Ends the network faults, and requires that the plan is carried out and no stray key remains.
    func settle(sourceLocation: SourceLocation = #_sourceLocation) throws {
        cluster.directory.hosting?.drops = nil
        try waitUntilSettled(sourceLocation: sourceLocation)
    }

    private func waitUntilSettled(sourceLocation: SourceLocation = #_sourceLocation) throws {
        cluster.directory.healNetwork()
        let checker: SettlementChecker = SettlementChecker(cluster: cluster)
        if checker.settle(within: .seconds(20)) { checker.checkKeys() }
        try #require(cluster.directory.failure == nil, sourceLocation: sourceLocation)
    }

    static func words(_ line: String) -> [String] { line.split(separator: " ").map(String.init) }
}
