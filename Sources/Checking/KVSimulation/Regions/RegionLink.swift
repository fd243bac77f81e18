// SPDX-License-Identifier: Apache-2.0

internal import KVControl
internal import KVGateway
internal import KVShipping
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Carries one cluster's `KV.SHIP` requests to the other cluster, with delays and losses.
///
/// It is `Sendable` only for the gateway's options. The simulator has one thread.
final class RegionLink: RegionLinks, @unchecked Sendable {
    /// The longest usual delay in one direction, in milliseconds.
    var latency: UInt64
    /// True while all messages are lost.
    var isDown: Bool = false
    private unowned let target: ShardedCluster
    private var random: SplitMix64
    /// One in this many messages is lost, and as many are late; nil if none is.
    private var rarity: UInt64?
    /// When each channel is cut, or all of them if it is nil.
    private var partitions: [(channel: GroupNumber?, times: Range<MonotonicTime>)] = []
    /// The node that each channel is connected to. Only looked up.
    private var nodes: [GroupNumber: MemberID] = [:]

    init(to target: ShardedCluster, random: SplitMix64) {
        (self.target, self.random) = (target, random)
        latency = self.random.one(of: [10, 40, 40, 80])
    }

    func startFaults(for duration: Interval) {
        rarity = random.one(of: [nil, 40, 200, 200])
        partitions = (0..<random.one(of: [0, 0, 1, 2])).map { _ in
            let start: MonotonicTime =
                target.scheduler.now
                + Interval(nanoseconds: random.next(below: duration.nanoseconds + 1))
            return (
                random.one(of: [nil, nil, 0, 1, 2]),
                start..<start + .milliseconds(random.next(below: 2500))
            )
        }
    }

    func endFaults() { (rarity, partitions) = (nil, []) }

    func send(
        _ request: [UInt8], to addresses: [String], on channel: GroupNumber, skipsAddress: Bool,
        completion: @escaping @Sendable (KVReply) -> Void
    ) {
        let node: MemberID = nodes[channel] ?? random.one(of: target.nodeIDs)
        nodes[channel] = node
        var isPending: Bool = true
        let finish: (KVReply) -> Void = { [unowned self] reply in
            guard exchange(&isPending, with: false) else { return }
            if case .error(let error) = reply {
                nodes[channel] = nil
                target.scheduler.log(
                    "node \(node) fails KV.SHIP on channel \(channel): \(String(decoding: error.text, as: UTF8.self))"
                )
            }
            completion(reply)
        }
        target.scheduler.after(.milliseconds(600 + 2 * latency)) {
            finish(.error(KVError("ERR the connection has timed out")))
        }
        transmit(on: channel) { [unowned self] in
            serve(request, on: node) { [unowned self] reply in
                transmit(on: channel) { finish(reply) }
            }
        }
    }

    private func serve(_ bytes: [UInt8], on node: MemberID, _ answer: @escaping (KVReply) -> Void) {
        guard let process = target.host(node)?.process,
            let request = try? bytes.decoded() as ShipRequest
        else {
            return answer(.error(KVError("ERR the connection was refused")))
        }
        process.after(.milliseconds(0)) { [unowned target, unowned process] in
            target.processes[node]?.directory.gateway.ship(request, now: process.now, answer)
            target.processes[node]?.directory.wake()
        }
    }

    private func transmit(on channel: GroupNumber, _ arrive: @escaping () -> Void) {
        let isCut: Bool = partitions.contains {
            $0.channel ?? channel == channel && $0.times.contains(target.scheduler.now)
        }
        let fate: UInt64? = rarity.map { random.next(below: $0) }
        guard !isCut, !isDown, fate != 0 else { return }
        target.scheduler.after(
            .milliseconds(latency / 2 + random.next(below: fate == 1 ? 1000 : latency / 2)), arrive)
    }
}
