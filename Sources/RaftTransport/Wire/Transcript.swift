// SPDX-License-Identifier: Apache-2.0

package import Raft

/// A random nonce that the other end's proof of the secret must cover. It is new for every connection, and is not
/// secret.
package struct Challenge: Hashable, Sendable {
    package let high: UInt64
    package let low: UInt64

    /// The value of the upper 32 bits of ``high`` by which a dialer signals that it accepts the cleaned form of its
    /// secret file: the text without a byte-order mark, quotes or surrounding white space.
    ///
    /// Earlier releases draw these bits at random and attach no meaning to them.
    private static let mark: UInt64 = 0x6b76_6432

    /// True if the dialer accepts its secret file's text without a byte-order mark, quotes or surrounding white
    /// space. See ``ClusterSecret/key(for:)``.
    var isMarked: Bool { high >> 32 == Self.mark }

    package init(drawnFrom random: inout SplitMix64) {
        high = Self.mark << 32 | random.next() >> 32
        low = random.next()
    }

    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }
}

/// The records of one handshake, over which both ends compute their proofs and the key for the frames.
struct Transcript {
    /// A prefix that separates the uses of the key, so that an HMAC for one purpose is never valid for another.
    private enum Purpose: UInt8 {
        case dialer = 1
        case acceptor = 2
        case frames = 3
    }

    private let key: HMAC
    /// The dialer's hello and the acceptor's answer, and the acceptor's challenge.
    private let bytes: [UInt8]

    /// - Parameters:
    ///   - hello: The dialer's encoded hello, which holds its challenge.
    ///   - answer: The acceptor's encoded answer.
    ///   - challenge: The acceptor's challenge.
    init(_ key: HMAC, hello: [UInt8], answer: [UInt8], challenge: Challenge) {
        self.key = key
        var writer = ByteWriter(capacity: hello.count + answer.count + 16)
        writer.write(challenge.high)
        writer.write(challenge.low)
        writer.write(raw: hello)
        writer.write(raw: answer)
        bytes = writer.bytes
    }

    /// Verifies an acceptor's proof with each accepted key; nil if none matches.
    init?(
        of proof: Proof, _ secret: ClusterSecret, hello: [UInt8], answer: [UInt8]
    ) {
        for key in secret.keys {
            self.init(key, hello: hello, answer: answer, challenge: proof.challenge)
            if acceptorCode == proof.code { return }
        }
        return nil
    }

    /// The HMAC with which the dialer proves that it knows the cluster secret.
    var dialerCode: HMAC.Code { code(.dialer) }
    /// The HMAC with which the acceptor proves that it knows the cluster secret.
    var acceptorCode: HMAC.Code { code(.acceptor) }

    /// The authenticator of the frames that follow the handshake, with a key that is unique to this connection.
    var seal: FrameSeal {
        let code = code(.frames)
        var writer = ByteWriter(capacity: 32)
        for part in [code.first, code.second, code.third, code.fourth] { writer.write(part) }
        return FrameSeal(HMAC(key: writer.bytes))
    }

    private func code(_ purpose: Purpose) -> HMAC.Code {
        key.code(of: [purpose.rawValue] + bytes)
    }
}
