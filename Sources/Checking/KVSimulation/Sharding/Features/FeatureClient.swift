// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// A client that exercises one feature, in rounds that follow each other. Each round opens its own connections.
class FeatureClient {
    unowned let cluster: ShardedCluster
    var random: SplitMix64
    var isActive: Bool = true

    private let longestPause: UInt64
    private var connections: [ClientConnection] = []
    private var pendingCount: Int = 0

    /// - Parameter longestPause: The most milliseconds between two rounds.
    init(_ cluster: ShardedCluster, longestPause: UInt64, random: SplitMix64) {
        self.cluster = cluster
        self.longestPause = longestPause
        self.random = random
    }

    /// Sends the first commands of a round. The round ends when no reply is pending.
    func beginRound() {}

    /// Takes a group's state after each committed entry.
    func observe(_ store: borrowing KVStore, of group: GroupNumber) {}

    /// Sends the commands that must give current results on a node of a settled cluster.
    func verify(on connection: ClientConnection) {}

    /// Verifies every node of a settled cluster.
    final func finish() {
        for node in cluster.nodeIDs { verify(on: connect(to: node)) }
        cluster.scheduler.run(for: .seconds(2)) { pendingCount == 0 }
        for connection in connections { connection.close() }
    }

    /// Starts the next round after a pause.
    final func start() {
        for connection in exchange(&connections, with: []) { connection.close() }
        cluster.scheduler.after(.milliseconds(1 + random.next(below: longestPause))) {
            [weak self] in
            if self?.isActive == true { self?.beginRound() }
        }
    }

    /// - Parameter node: nil for any node.
    final func connect(to node: MemberID? = nil, _ kind: FrontEnd.Kind = .proxy) -> ClientConnection
    {
        let connection: ClientConnection = ClientConnection(
            to: node ?? random.one(of: cluster.nodeIDs), kind: kind, in: cluster)
        connections.append(connection)
        return connection
    }

    /// The shared database once the run can use it, and otherwise 0.
    final var otherDatabase: UInt8 {
        cluster.profile.has(.databases)
            && cluster.nodeIDs.contains(where: cluster.acceptsDatabases) ? DatabaseRoles.shared : 0
    }

    final func drawDatabase() -> UInt8 {
        otherDatabase == 0 ? 0 : random.one(of: [0, otherDatabase])
    }

    /// Reports an error that no fault explains.
    final func expectOnlyRefusals(in result: CallResult, of commands: [[String]]) {
        for reply in result.replies.flatMap({ $0.elements ?? [$0] })
        where AcceptedErrors.ofCalls.rejects(reply) {
            cluster.violations.reportUnexplainedError("\(reply) for \(commands)")
        }
    }

    final func send(
        _ commands: [[String]], in database: UInt8 = 0, on connection: ClientConnection,
        timeout: Interval? = nil, then body: @escaping (CallResult) -> Void
    ) {
        pendingCount += 1
        // With early timeouts, a client waits until a coordinator gives up.
        let timeout: Interval = timeout ?? .seconds(cluster.profile.has(.earlyTimeouts) ? 4 : 1)
        connection.call(commands, in: database, timeout: timeout) { [weak self] result in
            guard let self else { return }
            body(result)
            pendingCount -= 1
            if pendingCount == 0 { start() }
        }
    }
}

/// The values that a read may return, for something that one client overwrites.
struct PossibleValues {
    /// The value of the last acknowledged write; nil before the first.
    private(set) var acknowledged: String?
    /// The writes with an unknown outcome, which may take effect at any time.
    private var unknown: Set<String> = []

    /// - Returns: True if the write was acknowledged.
    @discardableResult
    mutating func record(_ value: String, _ outcome: CallResult.Outcome) -> Bool {
        if outcome == .unknown { unknown.insert(value) }
        guard case .reply(let reply) = outcome, reply.errorCode == nil else { return false }
        acknowledged = value
        return true
    }

    func allows(_ value: String) -> Bool { value == acknowledged || unknown.contains(value) }
}
