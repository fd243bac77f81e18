// SPDX-License-Identifier: Apache-2.0

internal import KVControl
internal import KVGateway
internal import Raft
internal import RaftSimulation

/// Owns the shipped `Gateway` of one process with its sockets, and calls it as kvd's threads do.
///
/// In kvd, heartbeats wake the event loop all the time, which hides a lost wake-up. Here the back end skips the iterations
/// that nothing has asked for on its behalf.
final class GatewayThreads {
    let gateway: Gateway
    /// The time of the current iteration.
    var now: MonotonicTime {
        didSet { queues?.now = now }
    }
    /// Called before the back end can take new commands.
    var beforeArrival: () -> Void = {}
    /// Set by another thread that has something for the back end.
    var isWoken: Bool = false

    /// nil without I/O threads.
    private let queues: DelayedQueues?
    /// One for each front end.
    private let sockets: [SimulatedSockets]
    private var threads: [SimulatedIOThread] = []
    /// True if the back end has begun an iteration and has not flushed yet.
    private var isAwake: Bool = false

    init(
        _ options: GatewayOptions, threadCount: Int, node: any GroupNode, random: SplitMix64,
        now: MonotonicTime
    ) {
        self.now = now
        let delays: ThreadDelays = ThreadDelays(random: random.split("queues"))
        queues =
            threadCount > 0 ? DelayedQueues(frontEnds: threadCount, delays: delays, now: now) : nil
        gateway = Gateway(options, node: node, queues: queues, now: now)
        sockets = gateway.frontEnds.indices.map {
            SimulatedSockets(random: random.split("sockets", UInt64($0)))
        }
        for (number, frontEnd) in gateway.frontEnds.enumerated() {
            frontEnd.sink = sockets[number]
            guard let queues else { continue }
            let delays: ThreadDelays = ThreadDelays(random: random.split("thread", UInt64(number)))
            threads.append(
                SimulatedIOThread(number: number, frontEnd, sockets[number], queues, delays: delays)
            )
        }
    }

    var threadCount: Int { threads.count }

    var isIdle: Bool {
        gateway.backEnd.isIdle && gateway.frontEnds.allSatisfy(\.isIdle)
            && sockets.allSatisfy(\.isIdle)
    }

    // MARK: Clients

    func connected(_ stream: Int, kind: FrontEnd.Kind, _ random: inout SplitMix64) {
        random.one(of: sockets).connected(stream, kind: kind)
    }

    func received(_ bytes: [UInt8], on stream: Int) {
        for sockets in sockets { sockets.received(bytes, on: stream) }
    }

    func disconnected(_ stream: Int) {
        for sockets in sockets { sockets.disconnected(stream) }
    }

    // MARK: One iteration

    func collect() {
        for thread in threads { thread.runIfDue(at: now) }
        guard isAwake || backEndDeadline.map({ $0 <= now }) == true else { return }
        (isAwake, isWoken) = (true, false)
        if queues == nil {
            gateway.frontEnds[0].beginIteration(now: now)
            sockets[0].poll(for: gateway.frontEnds[0], queues: nil)
        }
        beforeArrival()
        gateway.collect(now: now)
    }

    /// Lets the back end take part in the current iteration after all, because the node has something for it.
    func join() {
        guard !isAwake else { return }
        isAwake = true
        gateway.backEnd.beginIteration(now: now)
        if queues == nil { gateway.frontEnds[0].beginIteration(now: now) }
    }

    /// - Parameter observe: Called when the back end has finished the iteration.
    func flush(observe: () -> Void = {}) -> [ServerOutput] {
        if isAwake {
            beforeArrival()
            gateway.flush()
        }
        observe()
        isAwake = false
        for thread in threads { thread.runIfDue(at: now) }
        var outputs: [ServerOutput] = []
        for sockets in sockets { sockets.takeOutputs(into: &outputs) }
        return outputs
    }

    func wake(frontEnd number: Int) {
        if queues == nil { isWoken = true } else { threads[number].isWoken = true }
    }

    var nextDeadline: MonotonicTime? {
        threads.reduce(backEndDeadline) { earliest($0, $1.nextDeadline) }
    }

    /// When something other than the node next wakes the back end's thread.
    private var backEndDeadline: MonotonicTime? {
        if isWoken || gateway.hasWork || queues == nil && sockets[0].isAnyReady { return .zero }
        return earliest(gateway.nextDeadline, queues?.backEndWakeUp)
    }
}
