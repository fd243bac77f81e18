// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import RESP
internal import Raft
internal import RaftSimulation

/// Owns the connections of one client, which makes one call after the other.
///
/// A cluster client follows `MOVED`. A proxy client stays with one node until that fails it.
final class ShardedUser {
    private static let errors: AcceptedErrors = .common.adding(refused: ["TRYAGAIN"])

    private let number: Int
    private let kind: FrontEnd.Kind
    private unowned let cluster: ShardedCluster
    private unowned let workloads: ShardedWorkloads
    private var random: SplitMix64
    private var home: MemberID?
    /// The node of each hash tag, as far as `MOVED` has named one.
    private var routes: [String: MemberID] = [:]
    private var connections: [MemberID: ClientConnection] = [:]
    private(set) var isRunning: Bool = false

    init(
        _ number: Int, _ cluster: ShardedCluster, _ workloads: ShardedWorkloads, random: SplitMix64
    ) {
        self.number = number
        self.cluster = cluster
        self.workloads = workloads
        self.random = random
        kind =
            number % 2 == 0 || number > 1 && !cluster.profile.has(.singleSlotCalls)
            ? .proxy : .client
    }

    /// The node on which a proxy client waits for a reply.
    var coordinator: MemberID? {
        home.flatMap { kind == .proxy && connections[$0]?.isBusy == true ? $0 : nil }
    }

    func start() {
        guard !isRunning else { return }
        isRunning = true
        next()
    }

    /// Ends the pending call with an unknown outcome.
    func disconnect() {
        for node in connections.keys.sorted() { connections[node]?.close() }
    }

    private func next() {
        guard workloads.phase != .stopped, var ticket = cluster.directory.nextCall(of: number)
        else { return isRunning = false }
        let nodes: [MemberID] = workloads.servingNodes
        if random.isOne(in: 30) || home.map(nodes.contains) != true { home = random.one(of: nodes) }
        let (tag, call) = workloads.call(of: number, on: home, isProxy: kind == .proxy, &ticket)
        guard let node = routes[tag].flatMap({ nodes.contains($0) ? $0 : nil }) ?? home else {
            return
        }
        let connection: ClientConnection =
            connections[node].flatMap { $0.isOpen ? $0 : nil }
            ?? ClientConnection(to: node, kind: kind, in: cluster)
        connections[node] = connection
        perform(call, tag, on: connection)
    }

    private func perform(_ call: ClientCall, _ tag: String, on connection: ClientConnection) {
        connection.call(call.commands, in: call.database, gap: call.gap, timeout: workloads.timeout)
        {
            [weak self, unowned connection] result in
            guard let self else { return }
            let hasFailed: Bool = !review(result, of: call, tag, on: connection)
            if let next = call.finish(result) { return perform(next, tag, on: connection) }
            cluster.scheduler.after(hasFailed ? .milliseconds(30) : workloads.pause(&random)) {
                [weak self] in self?.next()
            }
        }
    }

    /// Updates the routes, and checks the errors.
    /// - Returns: False if the call has failed, other than by a redirection.
    private func review(
        _ result: CallResult, of call: ClientCall, _ tag: String, on connection: ClientConnection
    ) -> Bool {
        var failure: String? =
            result.isComplete ? nil : connection.hasTimedOut ? "no reply" : "a closed connection"
        var isForbidden: Bool = connection.hasTimedOut && workloads.isCalm
        for reply in result.replies {
            guard let code = reply.errorCode, code != "EXECABORT", code != "ACKNOWLEDGED" else {
                continue
            }
            // A script may have met a limit during the faults. That is then its recorded reply.
            if call.isRetry, reply.isScriptOutOfMemory { continue }
            if code == "MOVED", kind == .client, call.database == 0 {
                routes[tag] = reply.text?.split(separator: ":").last.flatMap { UInt64($0) }.flatMap
                { MemberID($0) }
            } else if !isForbidden {
                failure = reply.text
                isForbidden = Self.errors.rejects(reply)
            }
        }
        guard let failure else {
            workloads.answeredCount += 1
            return true
        }
        (home, routes[tag]) = (nil, nil)
        if isForbidden || workloads.phase == .healed {
            cluster.violations.reportUnexplainedError(
                "\(failure) for \(call.commands[0]) on node \(connection.node)")
        }
        return false
    }
}
