// SPDX-License-Identifier: Apache-2.0

@testable import Raft
@testable import RaftTransport

/// The handshake, frames, messages, host envelopes and join replies.
///
/// All entry points but `stream` add the checksums and authentication codes, which mutations would break.
struct PeerTarget: FuzzTarget {
    let name = "peer"

    private static let header = FrameHeader(group: .first, clock: nil, wall: .zero)
    private static let members = (
        dialer: MemberID(1) ?? .highest, acceptor: MemberID(2) ?? .highest
    )
    private static let secrets = [nil, try? ClusterSecret("sixteen or more bytes".bytes)]

    /// For each kind of message, the shortest body of equal bytes that decodes.
    var derivedSeeds: [[UInt8]] {
        let kinds: [UInt8] = (1...UInt8.max).filter { WireMessage.Kind(rawValue: $0) != nil }
        return kinds.flatMap { (kind: UInt8) -> [[UInt8]] in
            [0, 1].compactMap { (byte: UInt8) -> [UInt8]? in
                (0..<100).lazy.map { [kind] + [UInt8](repeating: byte, count: $0) }
                    .first { (try? WireMessage.decode(message($0))) != nil }
                    .map { "frame ".bytes + message($0) }
            }
        }
    }

    func run(_ input: [UInt8]) throws -> Bool {
        let (entryPoint, bytes) = input.entryPoint
        guard !bytes.isEmpty else { return false }
        switch entryPoint {
        case "stream": return greet(bytes)
        case "handshake":
            return greet(bytes.split(separator: UInt8(ascii: "|")).prefix(3).flatMap(record))
        case "frame": return try transmit(bytes)
        case "message": return try transmit(message(bytes))
        case "entry":
            guard let kind = LogEntry.Kind(rawValue: bytes[0]) else { return false }
            let entry = LogEntry(
                kind: kind, group: .first, term: Term(1), index: LogIndex(1), time: .zero,
                commands: [bytes[1...]])
            let append = AppendHeader(term: Term(1), previous: .zero, commit: .zero, attempt: 0)
            return try transmit(WireMessage.entries(append, [entry]).encoded(Self.header))
        case "join":
            let seal = FrameSeal(HMAC(key: []))
            var sender = seal
            let frame = sealed(bytes, sender.header(for: bytes))
            guard let reply = try? JoinReply.decode(frame, seal: seal) else { return false }
            return try JoinReply.decode(JoinReply.encode(reply, seal: seal), seal: seal) != nil
        default: return false
        }
    }

    /// Makes a message of its kind and its body.
    private func message(_ bytes: [UInt8]) -> [UInt8] {
        [FrameHeader.format, bytes[0]] + [UInt8](repeating: 0, count: FrameHeader.length - 2)
            + bytes[1...]
    }

    /// Makes a handshake record of its kind and its body.
    private func record(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
        var writer = ByteWriter(Handshake.magic + bytes.prefix(1))
        writer.write(Handshake.version)
        writer.write(UInt16(clamping: bytes.count - 1))
        writer.write(raw: bytes.dropFirst())
        writer.write(CRC32C.checksum(writer.bytes, in: 0..<writer.bytes.count))
        return writer.bytes
    }

    private func sealed(_ bytes: [UInt8], _ header: (UInt64, UInt64, UInt64, UInt64)) -> [UInt8] {
        var writer = ByteWriter()
        for word in [header.0, header.1, header.2, header.3] { writer.write(word) }
        return writer.bytes + bytes
    }

    /// Both ends of a connection, at the moment when the dialer sends its hello.
    private struct Connection {
        var dialer: OutboundLink
        var acceptor: InboundLink
        var hello: [UInt8] = []
        var frames: [[UInt8]] = []

        init(_ secret: ClusterSecret?) {
            func doorkeeper(_ own: MemberID, _ peer: MemberID) -> Doorkeeper {
                var keeper = Doorkeeper(
                    own: Introduction(cluster: ClusterID(high: 0, low: 0), member: own),
                    peers: [peer], secret: secret)
                keeper.acceptsJoinRequests = true
                return keeper
            }
            let (from, to) = PeerTarget.members
            let random = SplitMix64(seed: 1)
            acceptor = InboundLink(doorkeeper: doorkeeper(to, from), random: random, at: .zero)
            dialer = OutboundLink(
                to: to, channel: .bulk, doorkeeper: doorkeeper(from, to), random: random)
            _ = dialer.start(at: .zero)
            if case .greet(let bytes) = dialer.connected(at: .zero) { hello = bytes }
        }

        /// Gives bytes to the acceptor, and returns its answers other than refusals.
        @discardableResult
        mutating func accept(_ bytes: [UInt8]) -> [UInt8] {
            var (input, offset, output) = ([UInt8](), 0, [UInt8]())
            pieces: for piece in bytes.inPieces {
                input += piece
                while true {
                    switch acceptor.received(input.span.bytes, at: offset) {
                    case .wait: continue pieces
                    case .answer(let answer, let count), .accept(_, _, let answer, let count):
                        output += answer
                        offset += count
                    case .receive(_, _, let range):
                        frames.append(Array(input[range]))
                        offset = range.upperBound
                    case .tell(let answer): return answer
                    case .refuse, .abort: return output
                    }
                }
            }
            return output
        }
    }

    /// Gives the first bytes of a connection to both of its ends, with and without a secret.
    private func greet(_ bytes: [UInt8]) -> Bool {
        Self.secrets.count { secret in
            var connection = Connection(secret)
            let action = connection.dialer.received(bytes.span.bytes, at: .zero)
            return !connection.accept(bytes).isEmpty || action != .close
        } > 0
    }

    /// Sends a frame after a handshake, followed by the same bytes without a header.
    private func transmit(_ bytes: [UInt8]) throws -> Bool {
        var connection = Connection(Self.secrets[bytes.count % 2])
        let answer = connection.accept(connection.hello)
        if case .prove(let proof) = connection.dialer.received(answer.span.bytes, at: .zero) {
            connection.accept(proof)
        }
        var plain = ByteWriter()
        let header = FrameCodec.header(for: bytes)
        plain.write(header.contents)
        plain.write(header.checksum)
        let frame = connection.dialer.sealedHeader(for: bytes).map { sealed(bytes, $0) }
        connection.accept((frame ?? plain.bytes + bytes) + bytes)
        try FuzzFinding.unless(connection.frames.first == bytes, "a frame did not arrive intact")

        let received = Frame(peer: Self.members.dialer, channel: .bulk, copying: bytes.span.bytes)
        guard HostEnvelope.isEnvelope(received) else { return try roundTrip(received) }
        guard let envelope = try? HostEnvelope(received) else { return false }
        if case .records(let records) = envelope {
            for frame in records.compactMap(\.frame) { _ = try roundTrip(frame) }
        }
        return true
    }

    private func roundTrip(_ frame: Frame) throws -> Bool {
        guard let (header, message) = try? WireMessage.decode(frame.head, frame.tail) else {
            return false
        }
        try FuzzFinding.unless(
            try WireMessage.decode(message.encoded(header)) == (header, message),
            "a round trip changed \(message)")
        return true
    }
}
