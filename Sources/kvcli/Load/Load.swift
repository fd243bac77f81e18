// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftPlatform

/// Sends commands as fast as they are answered, over connections that each have some under way.
///
/// Confined to the thread of its loop, but for ``start(_:)``, ``done`` and ``stop()``.
final class Load: @unchecked Sendable {
    /// A server's name, and where it is.
    typealias Place = (name: String, address: SocketAddress)

    /// What is sent, and how.
    struct Plan: Sendable {
        var target: Target
        var clients = 50
        /// How many commands a client has under way.
        var pipeline = 1
        /// How many are sent; nil for as many as there is time for.
        var requests: Int?
        /// The slot of the command with a number; nil if the commands have no keys.
        var slot: (@Sendable (_ number: Int) -> UInt16)?
        /// Appends the command with a number, from 0.
        var command: @Sendable (_ number: Int, _ out: inout [UInt8]) -> Void
    }

    /// Where it is sent.
    struct Target: Sendable {
        var places: [Place]
        var tls: TLSContext?
        var user: String
        var password: [UInt8]?
        var isSharded = false
        /// The leaders of a sharded cluster, in the order of ``SlotMap/nodes``; nil if they are unknown.
        var leaders: (slots: SlotMap, places: [Place])?
    }

    struct Result: Sendable {
        private(set) var latencies = LatencyHistogram()
        /// The number of commands that were answered.
        private(set) var count: Int = 0
        private var slowest: UInt64 = 0
        var errors = 0
        var firstError: String?
        /// Clients whose connections broke, or did not come about, and why the first did.
        var lost = 0
        var firstLoss: String?
        var nanoseconds: UInt64 = 0
        var perSecond: Double { Double(count) / max(Double(nanoseconds) / 1e9, 0.000_001) }

        /// Records commands that were answered after the same time.
        mutating func record(_ commands: Int, after nanoseconds: UInt64) {
            latencies.add(nanoseconds, count: commands)
            count += commands
            slowest = max(slowest, nanoseconds)
        }

        /// The latency at a quantile from 0 to 1, rounded up by at most 2.5 %.
        func nanoseconds(at quantile: Double) -> UInt64 {
            min(latencies.upperBound(ofQuantile: quantile), slowest)
        }
    }

    /// Members answer within 3 seconds.
    private static let longestAnswer = Duration.seconds(4)

    let plan: Plan
    /// How many commands have been answered.
    let done = Locked(0)
    private let loop: EventLoop
    private let isStopped = Locked(false)
    private var clients: [LoadClient] = []
    private var running = 0
    private var next = 0
    private var routes: LoadRoutes?
    private var start: UInt64 = 0
    var result = Result()

    private init(_ plan: Plan) throws(SystemError) {
        self.plan = plan
        loop = try EventLoop(name: "load")
    }

    /// Runs a load to its end, or until the task is cancelled.
    /// - Parameter watch: Called now and then with the number of commands that have been answered.
    static func run(
        _ plan: Plan, for duration: Duration? = nil, watch: (Int) -> Void = { _ in }
    ) async throws(Complaint) -> Result {
        let load: Load
        do throws(SystemError) { load = try Load(plan) } catch {
            throw Complaint("cannot start the benchmark: \(error)", .failure)
        }
        let end = duration.map { ContinuousClock.now + $0 }
        var lastMoment: ContinuousClock.Instant?
        load.loop.perform { load.begin() }
        load.loop.start()
        let ended = Locked(false)
        load.loop.whenStopped { ended.withLock { $0 = true } }
        while !ended.withLock({ $0 }) {
            // In a task of its own, which nobody cancels.
            await Task { try? await Task.sleep(for: .milliseconds(20)) }.value
            watch(load.done.withLock { $0 })
            if let lastMoment {
                if lastMoment <= .now { load.loop.stop() }
            } else if Task.isCancelled || end.map({ $0 <= .now }) ?? false {
                // What is under way is waited for: it takes effect all the same, and later nobody would know when.
                load.isStopped.withLock { $0 = true }
                lastMoment = .now + longestAnswer
            }
        }
        for client in load.clients { client.end(loss: nil) }
        return load.result
    }

    private func begin() {
        var places = (0..<plan.clients).map { plan.target.places[$0 % plan.target.places.count] }
        if let leaders = plan.target.leaders, let slot = plan.slot {
            let routes = LoadRoutes(
                leaders.slots, clients: plan.clients, requests: plan.requests ?? .max,
                slotOfCommand: slot)
            places = routes.clientNodes.map { leaders.places[$0] }
            self.routes = routes
            loop.refreshNow()
        }
        start = loop.now
        running = plan.clients
        clients = places.enumerated().map { LoadClient(self, loop, number: $0, $1) }
        for client in clients { client.connect() }
    }

    /// The commands that a client sends next, and how many; none at the end.
    func take(for client: Int, into out: inout [UInt8]) -> Int {
        if isStopped.withLock({ $0 }) { return 0 }
        if routes != nil {
            var count = 0
            while count < plan.pipeline, let number = routes?.next(for: client) {
                plan.command(number, &out)
                count += 1
            }
            return count
        }
        let count = min(plan.pipeline, plan.requests.map { $0 - next } ?? .max)
        for number in next..<(next + count) { plan.command(number, &out) }
        next += count
        return count
    }

    /// Commands have been answered, so long after they were sent.
    func answered(_ count: Int, after nanoseconds: UInt64) {
        result.record(count, after: nanoseconds)
        result.nanoseconds = loop.now - start
        let total = result.count
        done.withLock { $0 = total }
    }

    /// A client has nothing more to do.
    func ended(_ errors: Int, _ firstError: String?, loss: String?) {
        result.errors += errors
        result.firstError = result.firstError ?? firstError
        if loss != nil { result.lost += 1 }
        result.firstLoss = result.firstLoss ?? loss
        running -= 1
        if running == 0 { loop.stop() }
    }
}

/// One connection of a load.
private final class LoadClient: IOHandler {
    private unowned let load: Load
    private let loop: EventLoop
    private let number: Int
    private let place: Load.Place
    private var socket: Socket?
    private var registration: Registration?
    private var isConnected = false
    private var inbox = IOBuffer()
    private var outbox = IOBuffer()
    private var requests: [UInt8] = []
    private var replies = ReplyCounter()
    private var outstanding = 0
    /// Replies to what a connection begins with.
    private var preamble = 0
    private var sentAt: UInt64 = 0

    init(_ load: Load, _ loop: EventLoop, number: Int, _ place: Load.Place) {
        self.number = number
        self.load = load
        self.loop = loop
        self.place = place
    }

    func connect() {
        do {
            let descriptor = try TCP.connect(to: place.address)
            do {
                let socket = try Socket(descriptor, to: place.name, load.plan.target.tls)
                registration = try loop.register(descriptor, interest: .write, handler: self)
                self.socket = socket
            } catch {
                descriptor.close()
                throw error
            }
        } catch {
            load.ended(0, nil, loss: "\(error)")
        }
    }

    func ready(_ events: ReadyEvents) {
        guard let socket, let registration else { return }
        do {
            if !isConnected {
                try TCP.finishConnect(socket.descriptor)
                if let interest = try socket.shakeHands() {
                    return loop.modify(registration, interest: interest)
                }
                isConnected = true
                loop.modify(registration, interest: .read)
                if let password = load.plan.target.password {
                    requests += ["AUTH".word, load.plan.target.user.word, password].request
                    preamble = 1
                }
                // Slots and leaders may move during the load.
                if load.plan.target.isSharded {
                    RequestWriter.append(["KV.FORWARD"], to: &requests)
                    preamble += 1
                }
                return try sendMore(socket)
            }
            if !outbox.isEmpty { try write(socket) }
            guard !events.isDisjoint(with: [.readable, .hangup, .error]) else { return }
            switch try inbox.readOnce(from: socket) {
            case .bytes: break
            case .endOfFile: return end(loss: "\(place.name) closed the connection")
            case .wouldBlock, .bufferFull: return
            }
            try take(socket)
        } catch {
            end(loss: socket.failure?.description ?? "\(error)")
        }
    }

    private func take(_ socket: Socket) throws(SystemError) {
        var count: Int
        do { count = try inbox.withReadableBytes { try replies.count($0) } } catch {
            return end(loss: "\(place.name) does not speak the Redis protocol: \(error)")
        }
        inbox.removeAll()
        let early = min(count, preamble)
        preamble -= early
        count -= early
        if count > 0 {
            loop.refreshNow()
            load.answered(count, after: loop.now - min(loop.now, sentAt))
            outstanding -= count
        }
        if outstanding == 0, preamble == 0 { try sendMore(socket) }
    }

    private func sendMore(_ socket: Socket) throws(SystemError) {
        outstanding = load.take(for: number, into: &requests)
        guard outstanding > 0 else { return end(loss: nil) }
        _ = outbox.append(requests)
        requests.removeAll(keepingCapacity: true)
        sentAt = loop.now
        try write(socket)
    }

    private func write(_ socket: Socket) throws(SystemError) {
        _ = try outbox.writeOnce(to: socket)
        if let registration {
            loop.modify(registration, interest: outbox.isEmpty ? .read : [.read, .write])
        }
    }

    /// Ends the connection, unless it has ended.
    func end(loss: String?) {
        guard let socket else { return }
        if let registration { loop.unregister(registration) }
        self.socket = nil
        socket.close()
        load.ended(replies.errors, replies.firstError, loss: loss)
    }
}
