// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import RESP
internal import Raft

/// Owns the client's end of one RESP connection, and the call that is waiting for its replies.
final class ClientConnection {
    let node: MemberID
    private(set) var isOpen: Bool = true
    /// Called for each event of `KV.WATCH`, and when the connection has ended.
    var onEvent: ((Value) -> Void)?
    var onClose: (() -> Void)?

    private let scheduler: Scheduler
    private weak var server: NodeGateway?
    private var stream: Int = 0
    private var parser: ReplyParser = ReplyParser()
    private var pending: (count: Int, completion: (CallResult) -> Void)?
    private var replies: [Value] = []
    private var callCount: Int = 0

    static var latency: Interval { Interval(nanoseconds: 100_000) }

    init(to node: MemberID, kind: FrontEnd.Kind, in cluster: ShardedCluster) {
        self.node = node
        scheduler = cluster.scheduler
        server = cluster.network.processes[node]?.front
        if let server { stream = server.accept(self, kind: kind) } else { closedByServer() }
    }

    /// True while a call waits for replies.
    var isBusy: Bool { pending != nil }

    /// Sends a pipeline, and calls back with its replies, or with some of them if the connection ends.
    /// - Parameters:
    ///   - gap: The time between two commands; nil to send all at once.
    ///   - timeout: After this time the client closes the connection.
    func call(
        _ commands: [[String]], gap: Interval? = nil, timeout: Interval = .seconds(8),
        completion: @escaping (CallResult) -> Void
    ) {
        precondition(pending == nil, "a connection makes one call at a time")
        scheduler.log(
            "client \(node).\(stream) sends \(Self.outline(commands.map { $0.joined(separator: " ") }))"
        )
        pending = (commands.count, completion)
        callCount += 1
        guard isOpen else { return scheduler.after(Self.latency) { [self] in finish() } }
        for (index, part) in (gap == nil ? [commands] : commands.map { [$0] }).enumerated() {
            var bytes: [UInt8] = []
            for command in part { RequestWriter.append(command, to: &bytes) }
            scheduler.after((gap ?? Self.latency) * UInt64(index)) { [self, bytes] in
                if isOpen { server?.receive(bytes, on: stream) }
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
        server?.disconnect(stream)
        finish()
        onClose.take()?()
    }

    func sentByServer(_ bytes: [UInt8]) {
        scheduler.after(Self.latency) { [self] in
            parser.append(bytes)
            do throws(ReplyError) {
                while isOpen, let value = try parser.next() { receive(value) }
            } catch {
                scheduler.violations.report(
                    "replies are valid RESP", found: "\(error)", expected: "a reply")
            }
        }
    }

    func closedByServer() {
        server = nil
        scheduler.after(Self.latency) { [self] in close() }
    }

    private func receive(_ value: Value) {
        if let onEvent, value[position: 0].text == "change" { return onEvent(value) }
        guard let count = pending?.count else {
            // A node that is shutting down, or has too many clients, says so unasked.
            guard value.errorCode == nil else { return }
            return scheduler.violations.report(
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
        parts.map { String($0.prefix(80).map { $0.isNewline ? " " : $0 }) }.joined(separator: " | ")
    }
}

extension ShardedCluster {
    /// Sends a pipeline, and runs the cluster until it has been answered.
    /// - Returns: The replies, which are fewer if the connection has ended.
    @discardableResult
    func call(_ commands: [[String]], on connection: ClientConnection) -> [Value] {
        var replies: [Value]?
        connection.call(commands) { replies = $0.replies }
        scheduler.run(for: .seconds(10)) { replies != nil }
        return replies ?? []
    }

    /// Sends a pipeline over new proxy connections until none of its commands fails, for at most 20 seconds.
    @discardableResult
    func callUntilServed(_ commands: [[String]], through node: MemberID? = nil) -> [Value] {
        let end: MonotonicTime = scheduler.now + .seconds(20)
        var replies: [Value] = []
        while scheduler.now < end, scheduler.violations.first == nil {
            let connection: ClientConnection = ClientConnection(
                to: node ?? nodeIDs[0], kind: .proxy, in: self)
            replies = call(commands, on: connection)
            connection.close()
            if replies.count == commands.count, replies.allSatisfy({ $0.errorCode == nil }) {
                return replies
            }
            scheduler.run(for: .milliseconds(50))
        }
        scheduler.violations.report(
            "a cluster without faults serves",
            found: "\(replies.filter { $0.errorCode != nil }.prefix(1)) to \(commands[0])",
            expected: "replies without errors")
        return replies
    }
}
