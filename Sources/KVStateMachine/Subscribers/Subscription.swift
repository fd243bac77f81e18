// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A kind of Pub/Sub subscription. The numbers are part of the log, snapshot and node formats.
package enum Topic: UInt8, CaseIterable, Codable, Sendable {
    case channel = 0
    /// All channels whose names match a glob pattern.
    case pattern = 1
    /// A channel of `SPUBLISH`. Patterns do not match it, and it is separate from the ordinary channel of the same name.
    case shardChannel = 2
}

/// A channel or a pattern, with the number of its subscribers on one member.
struct Subscription: Sendable {
    let topic: Topic
    let name: [UInt8]
    /// The hash of a channel name, or of a pattern's literal prefix.
    ///
    /// So hashing the prefixes of a channel name finds the patterns that can match it.
    let hash: UInt64
    var count: UInt32

    /// The most bytes of a pattern that its hash covers.
    static var longestPrefix: Int { 64 }
    static var emptyHash: UInt64 { 0xCBF2_9CE4_8422_2325 }
    private static let wildcards: [UInt8] = Array("*?[\\".utf8)

    init(_ topic: Topic, _ name: [UInt8], count: UInt32 = 0) {
        (self.topic, self.name, self.count) = (topic, name, count)
        let hashed: ArraySlice<UInt8> =
            topic == .pattern
            ? name.prefix(Self.longestPrefix).prefix { !Self.wildcards.contains($0) } : name[...]
        hash = hashed.reduce(Self.emptyHash, Self.extend)
    }

    /// One step of FNV-1a.
    static func extend(_ hash: UInt64, by byte: UInt8) -> UInt64 {
        (hash ^ UInt64(byte)) &* 0x100_0000_01B3
    }

    /// The size that the subscription counts towards ``SubscriberCounts/maximumBytes``.
    var byteCount: Int { name.count + 32 }

    var digest: UInt64 {
        ValueDigest.folded(
            name.withView { ValueDigest($0).rawValue } ^ hash &* 0xBF58_476D_1CE4_E5B9,
            (UInt64(count) << 8 | UInt64(topic.rawValue)) ^ 0x9E37_79B9_7F4A_7C15)
    }

    func precedes(_ other: Subscription) -> Bool {
        guard hash == other.hash else { return hash < other.hash }
        return name != other.name && name.lexicographicallyPrecedes(other.name)
    }

    /// Writes the topic in 1 byte, the name after its length in 4, and the count in 4.
    func write(to writer: inout ByteWriter) {
        writer.write(topic.rawValue)
        writer.write(counted: name)
        writer.write(count)
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        guard let topic = Topic(rawValue: try reader.read()) else {
            throw DecodingFailure("a kind of subscription", at: reader.position - 1)
        }
        self.init(topic, try reader.readCounted(), count: try reader.read())
    }
}
