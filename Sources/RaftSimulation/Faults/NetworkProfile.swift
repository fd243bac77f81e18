// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

/// The behavior of the network between members, apart from scheduled faults.
public struct NetworkProfile: Hashable, Sendable {
    /// The latency of a frame.
    public var delay = Delay.microseconds(50, 500, oddOneIn: 200, stretch: 50)
    /// Whether each directed link has its own latency, between half and twice ``delay``.
    public var variesByLink = false
    /// One in this many directed links is up to ten times slower. Zero disables this.
    public var slowLinkOneIn: UInt64 = 0
    /// Whether the production transport runs over simulated ordered connections.
    ///
    /// If `true`, frames are lost only together with their connection. If `false`, frames travel
    /// individually, and the network may do anything that the transport contract allows.
    public var isOrdered = true

    /// The maximum unread bytes that a connection buffers. Ordered networks only.
    public var socketBytes = 256 << 10
    /// The queue limit of a control connection in bytes, as in `TCPTransport`. Ordered networks
    /// only.
    public var controlQueueBytes = TCPTransport.queueLimit(on: .control)
    /// The queue limit of a bulk connection in bytes, as in `TCPTransport`. Ordered networks only.
    public var bulkQueueBytes = TCPTransport.queueLimit(on: .bulk)
    /// One in this many chunks of a stream arrives in two parts; 0 for none. Ordered networks only.
    public var splitOneIn: UInt64 = 16
    /// Whether members authenticate with a cluster secret. Ordered networks only.
    public var hasSecret = false
    /// The number of writes per million in which a bit flips in transit. Ordered networks only.
    public var damagePerMillion: UInt64 = 0

    /// The number of frames per million that are lost. Unordered networks only.
    public var lossPerMillion: UInt64 = 0
    /// The number of frames per million that are duplicated. Unordered networks only.
    public var duplicationPerMillion: UInt64 = 0
    /// The number of frames per million that take up to ten seconds. Unordered networks only.
    public var straysPerMillion: UInt64 = 0
    /// The maximum frames in flight per directed link; more are dropped. Unordered networks only.
    public var framesPerLink = 1024
    /// Whether frames can arrive after their connection has closed. Unordered networks only.
    public var outlivesConnections = false

    /// Creates the profile of a healthy local network.
    public init() {}

    func queueLimit(on channel: Frame.Channel) -> Int {
        switch channel {
        case .control: controlQueueBytes
        case .bulk: bulkQueueBytes
        }
    }

    /// Draws the latency distribution of one directed link.
    func drawDelay(_ random: inout SplitMix64) -> Delay {
        var percent: UInt64 = 100
        if variesByLink { percent = 50 + random.next(below: 151) }
        if slowLinkOneIn > 0, random.next(below: slowLinkOneIn) == 0 {
            percent *= 2 + random.next(below: 9)
        }
        var delay = delay
        delay.shortest = Interval(nanoseconds: delay.shortest.nanoseconds * percent / 100)
        delay.longest = Interval(nanoseconds: delay.longest.nanoseconds * percent / 100)
        return delay
    }

    /// Draws a random network profile for swarm testing.
    static func swarm(_ random: SplitMix64) -> NetworkProfile {
        var random = random
        var network = NetworkProfile()
        // Two networks in three are ordered, because most deployments use TCP.
        network.isOrdered = random.next(below: 3) != 0
        network.variesByLink = random.next(below: 2) == 0
        if random.next(below: 3) == 0 { network.slowLinkOneIn = 1 + random.next(below: 6) }
        if random.next(below: 2) == 0 {
            let longest = UInt64(200) << random.next(below: 8)
            network.delay = .microseconds(20, longest, oddOneIn: 100, stretch: 30)
        }
        if network.isOrdered {
            network.drawStreams(&random)
        } else {
            network.drawFrames(&random)
        }
        return network
    }

    private mutating func drawStreams(_ random: inout SplitMix64) {
        splitOneIn = [0, 2, 16, 64][Int(random.next(below: 4))]
        if random.next(below: 3) == 0 { socketBytes = 256 << random.next(below: 8) }
        if random.next(below: 3) == 0 { controlQueueBytes = 64 << random.next(below: 8) }
        if random.next(below: 3) == 0 { bulkQueueBytes = 256 << random.next(below: 8) }
        if random.next(below: 4) == 0 { damagePerMillion = 10 << random.next(below: 8) }
        hasSecret = random.next(below: 3) == 0
    }

    private mutating func drawFrames(_ random: inout SplitMix64) {
        outlivesConnections = random.next(below: 2) == 0
        if random.next(below: 2) == 0 { lossPerMillion = 1000 << random.next(below: 8) }
        if random.next(below: 2) == 0 { duplicationPerMillion = 1000 << random.next(below: 8) }
        if random.next(below: 2) == 0 { straysPerMillion = 100 << random.next(below: 8) }
    }
}
