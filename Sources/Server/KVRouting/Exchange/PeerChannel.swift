// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Carries messages to and from one other node, in order and at most once, over packets that may be lost, repeated or
/// reordered. It does no I/O.
///
/// Each end has a random token, and a session is a pair of tokens. An end that gives up a session draws a new token, so
/// no packet of that session is ever accepted again.
///
/// A packet is a version (1) and a kind in 1 byte each; the sender's token, the receiver's token, a sequence number and
/// an acknowledgement in 8 bytes each; and a fragment. The fragments form a stream of messages, each after its length
/// in 4 bytes.
package struct PeerChannel {
    /// What the channel has for its owner.
    package struct Output {
        package var packets: [[UInt8]] = []
        /// True if messages in either direction may have been lost. It comes before `messages`.
        package var wasReset: Bool = false
        package var messages: [[UInt8]] = []

        package init() {}
    }

    private enum Kind: UInt8 {
        /// Its fragment may be empty. With a wrong receiver's token, it asks for `identity`.
        case data = 1
        case identity = 2
    }

    private var random: SplitMix64
    private var token: UInt64
    /// 0 until the other end's token is known.
    private var peerToken: UInt64 = 0
    /// The fragments that are not acknowledged, of which the first `sentCount` have been sent.
    private var fragments: Queue<[UInt8]> = Queue()
    private var sentCount: Int = 0
    private var firstNumber: UInt64 = 0
    private var unsent: [UInt8] = []
    private var receivedCount: UInt64 = 0
    private var input: [UInt8] = []
    /// The times in milliseconds at which to send again, to send at least an empty packet, and to give up.
    private var resendAt: UInt64 = .max
    private var signalAt: UInt64 = .max
    private var expiresAt: UInt64 = .max

    private static var version: UInt8 { 1 }
    private static var fragmentBytes: Int { 128 << 10 }
    private static var window: Int { 64 }
    private static var resendInterval: UInt64 { 200 }
    private static var acknowledgementDelay: UInt64 { 10 }
    private static var keepAliveInterval: UInt64 { 500 }
    private static var timeout: UInt64 { 2500 }

    package init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        token = random.next() | 1
    }

    /// When ``flush(at:into:)`` is next due, in milliseconds.
    package var deadline: UInt64 { min(resendAt, signalAt, expiresAt) }

    package mutating func send(_ message: [UInt8]) {
        var length: ByteWriter = ByteWriter()
        length.write(UInt32(message.count))
        unsent += length.bytes
        unsent += message
    }

    /// Gives up the session, with everything that is queued.
    package mutating func reset(into output: inout Output) {
        output.wasReset = output.wasReset || peerToken != 0 || !fragments.isEmpty || !unsent.isEmpty
        self = PeerChannel(seed: random.next())
    }

    package mutating func receive(_ packet: [UInt8], at now: UInt64, into output: inout Output) {
        var reader: ByteReader = ByteReader(packet)
        guard (try? reader.read(UInt8.self)) == Self.version,
            let kind = (try? reader.read(UInt8.self)).flatMap(Kind.init),
            let sender = try? reader.read(UInt64.self),
            let receiver = try? reader.read(UInt64.self),
            let number = try? reader.read(UInt64.self),
            let acknowledged = try? reader.read(UInt64.self)
        else { return }
        if receiver == token, peerToken != 0, peerToken != sender { reset(into: &output) }
        guard receiver == token else {
            if kind == .data { output.packets.append(self.packet(.identity, to: sender)) }
            return
        }
        if peerToken == 0 { (peerToken, signalAt, expiresAt) = (sender, now, now + Self.timeout) }
        guard kind == .data else { return }
        if acknowledged > firstNumber, acknowledged - firstNumber <= fragments.count {
            let count: Int = Int(acknowledged - firstNumber)
            // The queue keeps removed elements for a while.
            for index in 0..<count { fragments[index] = [] }
            fragments.removeFirst(count)
            (firstNumber, sentCount) = (acknowledged, max(0, sentCount - count))
            resendAt = fragments.isEmpty ? .max : now + Self.resendInterval
            expiresAt = now + Self.timeout
        }
        if fragments.isEmpty { expiresAt = now + Self.timeout }
        guard reader.remaining > 0 else { return }
        signalAt = min(signalAt, now + (number % 16 == 15 ? 0 : Self.acknowledgementDelay))
        guard number == receivedCount else { return }
        receivedCount += 1
        input += packet[reader.position...]
        takeMessages(into: &output)
    }

    package mutating func flush(at now: UInt64, into output: inout Output) {
        if now >= expiresAt { reset(into: &output) }
        if !unsent.isEmpty {
            if fragments.isEmpty { expiresAt = now + Self.timeout }
            for start in stride(from: 0, to: unsent.count, by: Self.fragmentBytes) {
                fragments.append(
                    Array(unsent[start..<min(unsent.count, start + Self.fragmentBytes)]))
            }
            unsent = []
            if peerToken == 0, signalAt == .max { signalAt = now }
        }
        if now >= resendAt { (sentCount, resendAt) = (0, .max) }
        while peerToken != 0, sentCount < min(fragments.count, Self.window) {
            output.packets.append(
                packet(.data, to: peerToken, firstNumber + UInt64(sentCount), fragments[sentCount]))
            sentCount += 1
            resendAt = min(resendAt, now + Self.resendInterval)
            signalAt = now + Self.keepAliveInterval
        }
        guard now >= signalAt else { return }
        output.packets.append(packet(.data, to: peerToken))
        signalAt = now + (peerToken == 0 ? Self.resendInterval : Self.keepAliveInterval)
    }

    private mutating func takeMessages(into output: inout Output) {
        var end: Int = 0
        while true {
            var reader: ByteReader = ByteReader(input, in: end..<input.count)
            guard let length = try? reader.read(UInt32.self), length <= reader.remaining else {
                break
            }
            end = reader.position + Int(length)
            output.messages.append(Array(input[reader.position..<end]))
        }
        if end > 0 { input = Array(input[end...]) }
    }

    private func packet(
        _ kind: Kind, to receiver: UInt64, _ number: UInt64 = 0, _ fragment: [UInt8] = []
    )
        -> [UInt8]
    {
        var writer: ByteWriter = ByteWriter(capacity: 34 + fragment.count)
        writer.write(Self.version)
        writer.write(kind.rawValue)
        for field in [token, receiver, number, receivedCount] { writer.write(field) }
        writer.write(raw: fragment)
        return writer.bytes
    }
}
