// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVGateway
@testable import KVRouting

/// Two channels and a network between them, in virtual milliseconds.
private struct ChannelPair {
    var channels: [PeerChannel]
    /// The percentages of packets that are lost and duplicated, and the longest delay.
    var faults: (loss: Int, duplication: Int, delay: UInt64) = (0, 0, 0)
    var random: SplitMix64
    /// What each end has received. A reset is nil.
    private(set) var received: [[[UInt8]?]] = [[], []]
    private(set) var packetCount: Int = 0
    private var inFlight: [(time: UInt64, receiver: Int, packet: [UInt8])] = []
    private var now: UInt64 = 1

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        channels = [PeerChannel(seed: random.next()), PeerChannel(seed: random.next())]
    }

    mutating func send(_ message: [UInt8], from end: Int) {
        channels[end].send(message)
        flush(end)
    }

    /// Flushes a channel only after a packet and at its deadline, as its owner does.
    mutating func run(for duration: UInt64) {
        let end: UInt64 = now + duration
        while true {
            let times: [UInt64] = inFlight.map(\.time) + channels.map(\.deadline)
            now = max(now, min(end, times.min() ?? end))
            guard now < end else { return }
            let due = inFlight.filter { $0.time <= now }
            inFlight.removeAll { [now] in $0.time <= now }
            for (_, receiver, packet) in due {
                var output: PeerChannel.Output = PeerChannel.Output()
                channels[receiver].receive(packet, at: now, into: &output)
                take(output, of: receiver)
                flush(receiver)
            }
            for end in 0...1 where channels[end].deadline <= now { flush(end) }
        }
    }

    mutating func chance(_ percent: Int) -> Bool {
        Int.random(in: 0..<100, using: &random) < percent
    }

    private mutating func flush(_ end: Int) {
        var output: PeerChannel.Output = PeerChannel.Output()
        channels[end].flush(at: now, into: &output)
        take(output, of: end)
    }

    private mutating func take(_ output: PeerChannel.Output, of end: Int) {
        if output.wasReset { received[end].append(nil) }
        received[end] += output.messages
        for packet in output.packets {
            packetCount += 1
            for _ in 0..<(chance(faults.duplication) ? 2 : 1) where !chance(faults.loss) {
                let delay: UInt64 = .random(in: 0...faults.delay, using: &random)
                inFlight.append((now + 1 + delay, 1 - end, packet))
            }
        }
    }
}

@Suite struct `A channel between two nodes` {
    @Test func `delivers every message once and in order, despite loss, duplicates and reordering`()
    {
        for seed in FuzzingRounds(5) {
            var pair: ChannelPair = ChannelPair(seed: seed)
            pair.faults = (10, 20, 30)
            let messages: [[UInt8]] = (0..<40).map {
                Array(repeating: UInt8($0), count: $0 == 20 ? 300_000 : $0)
            }
            for message in messages {
                for end in 0...1 { pair.send(message, from: end) }
                pair.run(for: 20)
            }
            pair.run(for: 500)
            pair.faults = (0, 0, 0)
            pair.run(for: 1000)
            let isComplete: Bool = pair.received == [messages, messages]
            #expect(isComplete, "seed \(seed)")
        }
    }

    @Test(.slow)
    func `reports a reset before any gap, and repeats nothing, across restarts and partitions`() {
        for seed in FuzzingRounds(20) {
            var pair: ChannelPair = ChannelPair(seed: seed)
            // The numbers of messages that the receiver had when it restarted.
            var restarts: Set<Int> = []
            for number: UInt8 in 0..<120 {
                if pair.chance(15) {
                    pair.faults = (pair.chance(25) ? 100 : 10, 30, pair.chance(20) ? 3000 : 50)
                }
                if pair.chance(4) { pair.channels[0] = PeerChannel(seed: pair.random.next()) }
                if pair.chance(4) {
                    pair.channels[1] = PeerChannel(seed: pair.random.next())
                    restarts.insert(pair.received[1].count)
                }
                pair.send([number], from: 0)
                pair.run(for: pair.chance(10) ? 1500 : 60)
            }
            pair.faults = (0, 0, 0)
            pair.run(for: 10_000)
            pair.send([200], from: 0)
            pair.run(for: 100)
            let received: [[UInt8]?] = pair.received[1]
            let numbers: [UInt8] = received.compactMap { $0?[0] }
            #expect(numbers.last == 200, "seed \(seed)")
            #expect(Set(numbers).count == numbers.count, "seed \(seed)")
            for index in received.indices.dropFirst() where !restarts.contains(index) {
                guard let last = received[index - 1], let next = received[index], next != [200]
                else {
                    continue
                }
                #expect(next[0] == last[0] + 1, "seed \(seed)")
            }
        }
    }

    @Test func `tells the sender when the other node is unreachable, and then stays silent`() {
        var pair: ChannelPair = ChannelPair(seed: 1)
        pair.send([1], from: 0)
        pair.run(for: 10_000)
        #expect(pair.received == [[], [[1]]])
        pair.faults.loss = 100
        pair.send([2], from: 0)
        pair.run(for: 3000)
        #expect(pair.received == [[nil], [[1], nil]])
        let count: Int = pair.packetCount
        pair.run(for: 10_000)
        #expect(pair.packetCount == count)
    }

    @Test func `sends a bounded number of fragments before an acknowledgement`() {
        var pair: ChannelPair = ChannelPair(seed: 1)
        pair.send([1], from: 0)
        pair.run(for: 100)
        let count: Int = pair.packetCount
        for _ in 0..<200 { pair.send([2], from: 0) }
        #expect(pair.packetCount == count + 64)
        pair.run(for: 100)
        #expect(pair.received[1].count == 201)
    }
}
