// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import Raft
internal import RaftSimulation

/// Owns the shipped `Gateway` of one process, with its I/O threads and its clients' sockets.
final class NodeGateway: ReplicaServer, @unchecked Sendable {
    let gateway: Gateway

    private unowned let loop: ReplicaLoop
    private let scheduler: ProcessScheduler
    /// nil without I/O threads.
    private let queues: DelayedQueues?
    /// One for each front end.
    private let sockets: [SimulatedSockets]
    private var threads: [SimulatedIOThread] = []
    private let threadAlarm: Alarm
    /// By stream.
    private var clients: [Int: ClientConnection] = [:]
    private var lastStream: Int = 0

    init(_ loop: ReplicaLoop, _ settings: ClusterSettings) {
        self.loop = loop
        scheduler = loop.scheduler
        var random: SplitMix64 = SplitMix64(seed: scheduler.hardware.random.next())
        let now: MonotonicTime = scheduler.moment.monotonic
        let threadCount: Int = settings.variesProcesses ? random.one(of: [0, 0, 1, 2]) : 0
        let delays: ThreadDelays = ThreadDelays(random: random.split("queues"))
        queues =
            threadCount > 0 ? DelayedQueues(frontEnds: threadCount, delays: delays, now: now) : nil
        gateway = Gateway(
            settings.gatewayOptions(&random), node: loop.node.calls, queues: queues, now: now)
        sockets = gateway.frontEnds.indices.map {
            SimulatedSockets(random: random.split("sockets", UInt64($0)))
        }
        threadAlarm = Alarm(scheduler)
        threadAlarm.body = { [weak self] in self?.runThreads() }
        for (number, frontEnd) in gateway.frontEnds.enumerated() {
            frontEnd.sink = sockets[number]
            guard let queues else { continue }
            let delays: ThreadDelays = ThreadDelays(random: random.split("thread", UInt64(number)))
            threads.append(
                SimulatedIOThread(number: number, frontEnd, sockets[number], queues, delays: delays)
            )
        }
    }

    func wake(frontEnd number: Int) {
        guard queues != nil else { return loop.wake() }
        threads[number].isWoken = true
        threadAlarm.set(to: .zero)
    }

    // MARK: Clients

    /// - Returns: The number of the connection's stream.
    func accept(_ client: ClientConnection, kind: FrontEnd.Kind) -> Int {
        lastStream += 1
        clients[lastStream] = client
        withSockets(of: lastStream) { [lastStream] in $0.connected(lastStream, kind: kind) }
        return lastStream
    }

    func receive(_ bytes: [UInt8], on stream: Int) {
        withSockets(of: stream) { $0.received(bytes, on: stream) }
    }

    func disconnect(_ stream: Int) {
        clients[stream] = nil
        withSockets(of: stream) { $0.disconnected(stream) }
    }

    /// Breaks all connections, because the process has ended.
    func closeClients() {
        for stream in clients.keys.sorted() {
            clients.removeValue(forKey: stream)?.closedByServer()
        }
    }

    private func withSockets(of stream: Int, _ body: @escaping (SimulatedSockets) -> Void) {
        scheduler.after(ClientConnection.latency) { [weak self] in
            guard let self else { return }
            body(sockets[stream % sockets.count])
            if queues == nil { loop.reviewDeadline() } else { planThreads() }
        }
    }

    private func sendOutputs() {
        var outputs: [ServerOutput] = []
        for sockets in sockets { sockets.takeOutputs(into: &outputs) }
        for output in outputs {
            switch output {
            case .send(let stream, let bytes): clients[stream]?.sentByServer(bytes)
            case .close(let stream): clients.removeValue(forKey: stream)?.closedByServer()
            }
        }
    }

    // MARK: The apply thread

    var backEnd: BackEnd { gateway.backEnd }
    var hasWork: Bool { gateway.hasWork }

    var nextDeadline: MonotonicTime? {
        queues == nil && sockets[0].isAnyReady
            ? .zero : earliest(gateway.nextDeadline, queues?.backEndWakeUp)
    }

    func collect(now: MonotonicTime) {
        queues?.now = now
        if queues == nil {
            gateway.frontEnds[0].beginIteration(now: now)
            sockets[0].poll(for: gateway.frontEnds[0], queues: nil)
        }
        gateway.collect(now: now)
    }

    func join(now: MonotonicTime) {
        queues?.now = now
        backEnd.beginIteration(now: now)
        if queues == nil { gateway.frontEnds[0].beginIteration(now: now) }
    }

    func flush() {
        gateway.flush()
        sendOutputs()
        planThreads()
    }

    // MARK: The I/O threads

    private func runThreads() {
        let now: MonotonicTime = scheduler.moment.monotonic
        queues?.now = now
        for thread in threads { thread.runIfDue(at: now) }
        sendOutputs()
        planThreads()
        loop.reviewDeadline()
    }

    private func planThreads() {
        for thread in threads { threadAlarm.set(to: thread.nextDeadline) }
    }
}
