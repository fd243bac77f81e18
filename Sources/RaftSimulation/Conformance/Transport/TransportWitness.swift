// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftPlatform

/// Records the frames that are sent, and checks the events that transports deliver. It is thread-safe.
final class TransportWitness: Sendable {
    /// One direction of one channel between two members.
    struct Way: Hashable {
        let from: MemberID
        let to: MemberID
        let channel: Frame.Channel

        init(_ from: MemberID, _ to: MemberID, _ channel: Frame.Channel) {
            self.from = from
            self.to = to
            self.channel = channel
        }
    }

    /// The transport events observed so far. Frames are numbered from 1, separately for each direction of each channel.
    struct Notes {
        var failure: SimulationFailure?
        var sent: [Way: UInt64] = [:]
        /// The highest frame number that has arrived, for each direction of each channel.
        var arrived: [Way: UInt64] = [:]
        /// The numbers of the frames that must not arrive, each with the reason.
        var vain: [Way: [UInt64: String]] = [:]
        var connected: Set<Way> = []
        /// The peers that transports reported as refused, each as the pair of the notified member and the refused peer.
        var refused: Set<[MemberID]> = []
        /// The number of reported disconnections, by the pair of the notified member and the peer.
        var endings: [[MemberID]: Int] = [:]
        var isDelivering: Set<MemberID> = []
        var stopped: MemberID?

        mutating func fail(_ property: String, found: String, expected: String) {
            if failure == nil {
                failure = SimulationFailure(property: property, found: found, expected: expected)
            }
        }
    }

    private let isOrdered: Bool
    private let state = Locked(Notes())

    init(isOrdered: Bool) { self.isOrdered = isOrdered }

    var notes: Notes { state.withLock { $0 } }

    /// Makes any later delivery to this member a conformance failure, because its transport has stopped.
    func expectNothing(at member: MemberID) { state.withLock { $0.stopped = member } }

    // MARK: Sending

    /// Creates the next frame for each channel, and records both as sent.
    /// - Parameter reason: Why the frames must not arrive, or nil if they may.
    func frames(from: MemberID, to: MemberID, inVainBecause reason: String?) -> [Frame] {
        [Frame.Channel.control, .bulk].map { channel in
            let way = Way(from, to, channel)
            let number = state.withLock { notes in
                notes.sent[way, default: 0] += 1
                let number = notes.sent[way, default: 0]
                if let reason { notes.vain[way, default: [:]][number] = reason }
                return number
            }
            return Frame(peer: to, channel: channel, bytes: Self.bytes(way, number))
        }
    }

    private static let noise: [UInt8] = {
        var random = SplitMix64(seed: 1)
        var writer = ByteWriter()
        for _ in 0..<8192 { writer.write(random.next()) }
        return writer.bytes
    }()

    /// Returns the contents of a frame, whose length varies with its number.
    ///
    /// On the bulk channel, one in 150 frames has over 4 MiB, like a large command.
    private static func bytes(_ way: Way, _ number: UInt64) -> [UInt8] {
        var writer = ByteWriter()
        writer.write(UInt64(way.from.rawValue))
        writer.write(UInt64(way.to.rawValue))
        writer.write(way.channel.rawValue)
        writer.write(number)
        switch way.channel {
        case .control: writer.write(raw: noise.prefix(Int(number * 37 % 2048)))
        case .bulk:
            if number % 150 == 100 { for _ in 0..<64 { writer.write(raw: noise) } }
            writer.write(raw: noise.prefix(Int(number * 997 % 20_000)))
        }
        return writer.bytes
    }

    // MARK: Receiving

    func take(_ events: [TransportEvent], at member: MemberID) {
        state.withLock { notes in
            if !notes.isDelivering.insert(member).inserted {
                notes.fail(
                    "a transport delivers one batch after the other",
                    found: "member \(member) received a batch while it was handling another",
                    expected: "deliver is never called concurrently with itself")
            }
            if notes.stopped == member {
                notes.fail(
                    "nothing is delivered after stop()",
                    found: "\(events.count) events for member \(member)", expected: "none")
            }
        }
        for event in events {
            switch event {
            case .received(let frame): judge(frame, at: member)
            case .connected(let peer, let channel):
                state.withLock { _ = $0.connected.insert(Way(member, peer, channel)) }
            case .disconnected(let peer):
                state.withLock { $0.endings[[member, peer], default: 0] += 1 }
            case .refused(let peer, _):
                if let peer { state.withLock { _ = $0.refused.insert([member, peer]) } }
            }
        }
        state.withLock { _ = $0.isDelivering.remove(member) }
    }

    private func judge(_ frame: Frame, at member: MemberID) {
        let way = Way(frame.peer, member, frame.channel)
        let bytes = frame.bytes
        let said = Self.origin(of: bytes)
        let isWhole = said.map { Self.bytes($0.way, $0.number) == bytes } ?? false
        state.withLock { notes in
            guard let said, isWhole, said.number <= notes.sent[said.way, default: 0] else {
                return notes.fail(
                    "frames arrive as they were sent",
                    found: "\(bytes.count) bytes for member \(member) from member \(frame.peer) on "
                        + "\(frame.channel) that were never sent",
                    expected: "exactly the bytes that were sent")
            }
            guard said.way == way else {
                return notes.fail(
                    "a frame comes to the member it is for, as one of who has sent it",
                    found: "\(Self.words(way)): a frame \(Self.words(said.way))",
                    expected: "the sender, receiver and channel that it was sent with")
            }
            if let reason = notes.vain[way]?[said.number] {
                notes.fail(
                    "members of different clusters do not talk to each other",
                    found: "a frame \(Self.words(way)), sent when \(reason)",
                    expected: "no delivery")
            }
            let latest = notes.arrived[way, default: 0]
            if isOrdered, said.number <= latest {
                notes.fail(
                    "frames of a channel arrive in order, and once",
                    found: said.number == latest
                        ? "frame \(latest) \(Self.words(way)) twice"
                        : "frame \(said.number) \(Self.words(way)) after frame \(latest)",
                    expected: "send order; for an unordered transport, pass isOrdered: false")
            }
            notes.arrived[way] = max(latest, said.number)
        }
    }

    private static func origin(of bytes: [UInt8]) -> (way: Way, number: UInt64)? {
        var reader = ByteReader(bytes)
        guard let from = MemberID((try? reader.read()) ?? 0),
            let to = MemberID((try? reader.read()) ?? 0),
            let channel = Frame.Channel(rawValue: (try? reader.read()) ?? .max),
            let number = try? reader.read(UInt64.self)
        else { return nil }
        return (Way(from, to, channel), number)
    }

    private static func words(_ way: Way) -> String {
        "from member \(way.from) to member \(way.to) on \(way.channel)"
    }
}
