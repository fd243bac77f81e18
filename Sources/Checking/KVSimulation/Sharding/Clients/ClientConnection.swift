// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Owns the client's end of one RESP connection, and the call that is waiting for its replies.
final class ClientConnection {
    let node: MemberID
    private(set) var isOpen: Bool = true
    /// Called for each event of `KV.WATCH`, each invalidation and each message for a pattern, and when the connection has ended.
    var onEvent: ((Value) -> Void)?
    var onClose: (() -> Void)?

    private unowned let scheduler: Scheduler
    private let violations: Violations
    private var socket: SimulatedSocket?
    private var parser: ReplyParser = ReplyParser()
    private var pending: (count: Int, completion: (CallResult) -> Void)?
    private var replies: [Value] = []
    private var callCount: Int = 0
    /// The database of the last call. A `SELECT` among its commands does not change it.
    private var selected: UInt8 = 0

    private var stream: Int { socket?.stream ?? 0 }

    init(to node: MemberID, kind: FrontEnd.Kind, in cluster: ShardedCluster) {
        self.node = node
        scheduler = cluster.scheduler
        violations = cluster.violations
        socket = cluster.directory.connect(to: node, take)
        cluster.ports[stream] = kind
    }

    /// True while a call waits for replies.
    var isBusy: Bool { pending != nil }

    /// Sends a pipeline, and calls back with its replies, or with some of them if the connection ends.
    /// - Parameters:
    ///   - database: It is selected first. If that fails, the client closes the connection.
    ///   - gap: The time between two commands; nil to send all at once.
    ///   - timeout: After this time the client closes the connection.
    func call(
        _ commands: [[String]], in database: UInt8 = 0, gap: Interval? = nil,
        timeout: Interval = .seconds(8),
        completion: @escaping (CallResult) -> Void
    ) {
        precondition(pending == nil, "a connection makes one call at a time")
        guard database == selected else {
            return call([.select(database)], in: selected, timeout: timeout) {
                [unowned self] result in
                guard result.replies.first == .simpleString("OK") else {
                    close()
                    return completion(CallResult(replies: [], isComplete: false, now: result.now))
                }
                selected = database
                call(commands, in: database, gap: gap, timeout: timeout, completion: completion)
            }
        }
        scheduler.log(
            "client \(node).\(stream) sends \(Self.outline(commands.map { $0.joined(separator: " ") }))"
        )
        pending = (commands.count, completion)
        callCount += 1
        guard isOpen else { return scheduler.after(.milliseconds(1)) { [self] in finish() } }
        for (index, part) in (gap == nil ? [commands] : commands.map { [$0] }).enumerated() {
            var bytes: [UInt8] = []
            for command in part { RequestWriter.append(command, to: &bytes) }
            scheduler.after((gap ?? .milliseconds(0)) * UInt64(index)) { [self, bytes] in
                if isOpen { socket?.send(bytes) }
            }
        }
        scheduler.after(timeout) { [weak self, callCount] in
            guard let self, isBusy, self.callCount == callCount else { return }
            hasTimedOut = true
            close()
        }
    }

    /// True if the client has closed the connection because a call took too long.
    private(set) var hasTimedOut: Bool = false

    func close() {
        guard isOpen else { return }
        isOpen = false
        socket?.close()
        finish()
        onClose.take()?()
    }

    private func take(_ event: UserEvent) {
        switch event {
        case .started, .connected, .woken: break
        case .refused, .disconnected: close()
        case .received(let bytes):
            parser.append(bytes)
            do throws(ReplyError) {
                while isOpen, let value = try parser.next() { receive(value) }
            } catch {
                violations.report(
                    "replies are valid RESP", found: "\(error)", expected: "a reply")
            }
        }
    }

    private func receive(_ value: Value) {
        // A sharded run damages values only in groups with several voters.
        if case .error(let text) = value, text.utf8.elementsEqual(KVError.valueLost.text) {
            return scheduler.fail(LostValueChecker.failure)
        }
        if let onEvent, ["change", "invalidate", "pmessage"].contains(value[position: 0].text) {
            return onEvent(value)
        }
        guard let count = pending?.count else {
            // A node that is shutting down, or has too many clients, says so unasked.
            guard value.errorCode == nil else { return }
            return violations.report(
                "every reply answers a command", found: value.outline, expected: "no reply")
        }
        replies.append(value)
        if replies.count == count { finish() }
    }

    private func finish() {
        guard let (count, completion) = pending.take() else { return }
        let result: CallResult = CallResult(
            replies: replies, isComplete: replies.count == count, now: scheduler.now)
        replies = []
        scheduler.log(
            "client \(node).\(stream) gets \(Self.outline(result.replies.map(\.outline)))"
                + (result.isComplete ? "" : ", then the end"))
        completion(result)
    }

    private static func outline(_ parts: [String]) -> String {
        parts.map {
            String(
                decoding: $0.utf8.prefix(80).map { 32..<127 ~= $0 ? $0 : UInt8(ascii: ".") },
                as: UTF8.self)
        }.joined(separator: " | ")
    }
}

extension ShardedCluster {
    /// Opens a connection to a node's proxy port.
    func connect(to node: MemberID) -> ClientConnection {
        ClientConnection(to: node, kind: .proxy, in: self)
    }

    func connectToAnyNode(_ random: inout SplitMix64) -> ClientConnection {
        connect(to: random.one(of: nodeIDs))
    }

    /// Sends a pipeline, and runs the cluster until it has been answered.
    /// - Returns: The replies, which are fewer if the connection has ended.
    @discardableResult
    func call(_ commands: [[String]], in database: UInt8 = 0, on connection: ClientConnection)
        -> [Value]
    {
        var replies: [Value]?
        connection.call(commands, in: database) { replies = $0.replies }
        scheduler.run(for: .seconds(10)) { replies != nil }
        return replies ?? []
    }

    /// Sends a pipeline over a new proxy connection, and closes that after the replies.
    @discardableResult
    func call(_ commands: [[String]], in database: UInt8 = 0, through node: MemberID) -> [Value] {
        let connection: ClientConnection = connect(to: node)
        defer { connection.close() }
        return call(commands, in: database, on: connection)
    }

    /// Sends a pipeline over new proxy connections until all of its commands have succeeded, for at most 20 seconds.
    ///
    /// A retry starts at the first failed command. With tiny send queues, a long pipeline may never finish in one timeout.
    @discardableResult
    func callUntilServed(
        _ commands: [[String]], in database: UInt8 = 0, through node: MemberID? = nil
    ) -> [Value] {
        let end: MonotonicTime = scheduler.now + .seconds(20)
        var (served, replies): ([Value], [Value]) = ([], [])
        while scheduler.now < end, !scheduler.isOver {
            let rest: [[String]] = Array(commands.dropFirst(served.count))
            replies = call(rest, in: database, through: node ?? nodeIDs[0])
            served += replies.prefix { $0.errorCode == nil }
            if served.count == commands.count { return served }
            scheduler.run(for: .milliseconds(50))
        }
        let failed: [String] = commands.dropFirst(served.count).first ?? []
        violations.report(
            "a cluster without faults serves",
            found: "\(replies.filter { $0.errorCode != nil }.prefix(1)) to \(failed)",
            expected: "replies without errors")
        return served
    }
}
