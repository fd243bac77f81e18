// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import Testing

/// The vectors of RFC 4231, by the processor's instructions and without.
@Suite struct `Message codes` {
    private static func code(_ words: UInt64...) -> HMAC.Code {
        HMAC.Code(
            words[0].byteSwapped, words[1].byteSwapped, words[2].byteSwapped, words[3].byteSwapped)
    }

    private static let long = Array(
        """
        This is a test using a larger than block-size key and a larger than block-size data. \
        The key needs to be hashed before being used by the HMAC algorithm.
        """.utf8)

    static let vectors: [(key: [UInt8], message: [UInt8], code: HMAC.Code)] = [
        (
            [UInt8](repeating: 0x0B, count: 20), Array("Hi There".utf8),
            code(
                0xb034_4c61_d8db_3853, 0x5ca8_afce_af0b_f12b, 0x881d_c200_c983_3da7,
                0x26e9_376c_2e32_cff7)
        ),
        (
            Array("Jefe".utf8), Array("what do ya want for nothing?".utf8),
            code(
                0x5bdc_c146_bf60_754e, 0x6a04_2426_0895_75c7, 0x5a00_3f08_9d27_3983,
                0x9dec_58b9_64ec_3843)
        ),
        (
            [UInt8](repeating: 0xAA, count: 131), long,
            code(
                0x9b09_ffa7_1b94_2fcb, 0x2763_5fbc_d5b0_e944, 0xbfdc_6364_4f07_1393,
                0x8a7f_5153_5c3a_35e2)
        ),
    ]

    @Test(arguments: vectors, [false, true])
    func `are those of the standard`(
        vector: (key: [UInt8], message: [UInt8], code: HMAC.Code), isPortable: Bool
    ) {
        #expect(
            HMAC(key: vector.key, isPortable: isPortable).code(of: vector.message) == vector.code)
    }
}

/// What a dialer and an acceptor make of each other.
@Suite struct `Members that know a secret` {
    private static let secret = try? ClusterSecret(Array("a secret of enough bytes".utf8))
    private static let other = try? ClusterSecret(Array("another one of enough bytes".utf8))

    private struct Handshake {
        var outbound: OutboundLink
        var inbound: InboundLink
        var hello: [UInt8] = []
        var reply: [UInt8] = []
        var proof: [UInt8] = []
        var refusal: TransportRefusal?

        /// Member 1 dials member 2.
        init(_ dialer: ClusterSecret?, _ acceptor: ClusterSecret?, seed: UInt64 = 1) {
            outbound = OutboundLink(
                to: member(2), channel: .control,
                doorkeeper: Doorkeeper(own: introduction(1), peers: [member(2)], secret: dialer),
                random: SplitMix64(seed: seed))
            inbound = InboundLink(
                doorkeeper: Doorkeeper(own: introduction(2), peers: [member(1)], secret: acceptor),
                random: SplitMix64(seed: seed + 1000), at: .zero)
            _ = outbound.start(at: .zero)
            guard case .greet(let hello) = outbound.connected(at: .zero) else { return }
            self.hello = hello
            switch inbound.received(hello, at: 0) {
            case .answer(let bytes, _), .accept(_, _, let bytes, _): reply = bytes
            case .refuse(_, let bytes, _): reply = bytes ?? []
            case .wait, .receive, .tell, .abort: return
            }
            switch outbound.received(reply, at: .zero) {
            case .prove(let bytes): proof = bytes
            case .closeRefused(let refusal): self.refusal = refusal
            case .none, .dial, .greet, .open, .close, .closeMisaddressed: return
            }
        }

        mutating func frame(_ bytes: [UInt8]) -> [UInt8] {
            guard let header = outbound.sealedHeader(for: bytes) else { return [] }
            var writer = ByteWriter()
            for word in [header.0, header.1, header.2, header.3] { writer.write(word) }
            writer.write(raw: bytes)
            return writer.bytes
        }
    }

    @Test func `prove it to each other before a frame counts`() {
        var pair = Handshake(Self.secret, Self.secret)
        #expect(pair.outbound.isOpen && pair.inbound.state == .proving(until: .zero + .seconds(2)))
        #expect(
            pair.inbound.received(pair.proof, at: 0)
                == .accept(member(1), .control, answer: [], consuming: pair.proof.count))
        let stream = pair.frame([1, 2]) + pair.frame([3])
        #expect(pair.inbound.received(stream, at: 0) == .receive(member(1), .control, 32..<34))
        #expect(pair.inbound.received(stream, at: 34) == .receive(member(1), .control, 66..<67))
    }

    @Test(arguments: [(secret, other), (other, secret), (secret, nil), (nil, secret)])
    func `are told to take the same one`(dialer: ClusterSecret?, acceptor: ClusterSecret?) {
        var pair = Handshake(dialer, acceptor)
        #expect(pair.refusal?.cause == .other)
        #expect(pair.refusal?.text.hasSuffix("give all members the same secret") == true)
        #expect(!pair.outbound.isOpen)
        if case .open = pair.inbound.state { Issue.record("taken in") }
        #expect(pair.inbound.ended() == nil)
    }

    @Test func `go on with each other at every step of its replacement`() throws {
        let (old, new) = (try #require(Self.secret), try #require(Self.other))
        let steps = [old, old.accepting(new), new.accepting(old), new]
        for (before, after) in zip(steps, steps.dropFirst()) {
            for (dialer, acceptor) in [(before, after), (after, before)] {
                var pair = Handshake(dialer, acceptor)
                #expect(
                    pair.inbound.received(pair.proof, at: 0)
                        == .accept(member(1), .control, answer: [], consuming: pair.proof.count))
            }
        }
    }

    @Test func `agree whatever an editor has added to their files`() throws {
        let clean = Array("a secret of enough bytes".utf8)
        let marked = try ClusterSecret(clean, formerly: [0xEF, 0xBB, 0xBF] + clean)
        let spaced = try ClusterSecret(clean, formerly: clean + [0x20])
        for (dialer, acceptor) in [(marked, spaced), (Self.secret, marked), (marked, Self.secret)] {
            var pair = Handshake(dialer, acceptor)
            #expect(
                pair.inbound.received(pair.proof, at: 0)
                    == .accept(member(1), .control, answer: [], consuming: pair.proof.count))
        }
        #expect(Handshake(Self.other, marked).refusal != nil)
    }

    @Test func `agree with an earlier release that reads the same file literally`() throws {
        let clean = Array("a secret of enough bytes".utf8)
        let (old, new) = (
            try ClusterSecret(clean + [0x20]), try ClusterSecret(clean, formerly: clean + [0x20])
        )
        #expect(Handshake(new, old).outbound.isOpen)
        // The challenge of an earlier release is all random.
        let hello = RaftTransport.Handshake.encode(
            Hello(
                channel: .control, sender: introduction(1), receiver: member(2),
                challenge: Challenge(high: 1, low: 2)))
        let replies = [old, new].map { secret in
            var link = InboundLink(
                doorkeeper: Doorkeeper(own: introduction(2), peers: [member(1)], secret: secret),
                random: SplitMix64(seed: 1), at: .zero)
            return link.received(hello, at: 0)
        }
        #expect(replies[0] == replies[1])
    }

    @Test func `do not take in who repeats what one of them has said`() {
        let heard = Handshake(Self.secret, Self.secret)
        var later = Handshake(Self.secret, Self.secret, seed: 2)
        let action = later.inbound.received(heard.proof, at: 0)
        let refusal = TransportRefusal(
            .other, "the peer did not prove that it has the cluster secret")
        #expect(action == .refuse(nil, answer: nil, refusal))
    }

    /// Else a stranger could make a member believe that all others are of another cluster.
    @Test func `draw nothing from what a stranger says of itself`() {
        let hello = RaftTransport.Handshake.encode(
            Hello(
                channel: .control, sender: introduction(1, cluster: 8), receiver: member(2),
                challenge: Challenge(high: 1, low: 2)))
        var link = InboundLink(
            doorkeeper: Doorkeeper(own: introduction(2), peers: [member(1)], secret: Self.secret),
            random: SplitMix64(seed: 1), at: .zero)
        guard case .refuse(nil, _?, let refusal) = link.received(hello, at: 0) else {
            Issue.record("not refused, or in somebody's name")
            return
        }
        #expect(refusal.cause == .other)
    }

    @Test func `notice every bit that is altered, and what is repeated, left out or moved`() {
        var pair = Handshake(Self.secret, Self.secret)
        _ = pair.inbound.received(pair.proof, at: 0)
        let (first, second) = (pair.frame([1, 2, 3]), pair.frame([4, 5, 6]))
        var streams = (0..<first.count * 8).map { bit in
            var altered = first
            altered[bit / 8] ^= 1 << UInt8(bit % 8)
            return altered
        }
        streams.append(second)
        for stream in streams {
            var link = pair.inbound
            guard case .abort = link.received(stream, at: 0) else {
                Issue.record("taken for a frame: \(stream)")
                continue
            }
        }
        #expect(
            pair.inbound.received(first + first, at: 0) == .receive(member(1), .control, 32..<35))
        guard case .abort = pair.inbound.received(first + first, at: 35) else {
            Issue.record("a frame counts twice")
            return
        }
    }
}
