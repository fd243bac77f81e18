// SPDX-License-Identifier: Apache-2.0

/// One part of a value. Times are milliseconds since 1970.
///
/// Decoders keep no table of the elements that they have returned, so they do not detect duplicates.
package enum RDBElement: Equatable, Sendable {
    case string([UInt8])
    case listItem([UInt8])
    case setMember([UInt8])
    /// The score is never NaN.
    case scoredMember([UInt8], score: Double)
    case field([UInt8], value: [UInt8], expiry: Int64?)
    case stream(RDBStreamElement)
    /// The text of a RedisJSON document. It has not been checked.
    case document([UInt8])
    case filter(RDBFilterPart)
    /// Why the value cannot be decoded, as a clause such as "its type is array". The caller may read on to skip the value.
    case unsupported(String)
    /// The decoder did a bounded amount of work and has no element yet.
    case progress
}

/// One part of a Bloom filter: the bits of each layer, and then a header that fits them and has no problem.
package enum RDBFilterPart: Equatable, Sendable {
    case bits([UInt8])
    case header(BloomHeader)
}

/// One part of a stream. The cases are in the order in which they are stored.
package enum RDBStreamElement: Equatable, Sendable {
    /// IDs ascend. `fields` alternates names and values.
    case entry(RDBStreamID, fields: [[UInt8]])
    case state(length: Int, lastID: RDBStreamID, maxDeletedID: RDBStreamID, entriesAdded: UInt64)
    case group([UInt8], lastID: RDBStreamID, entriesRead: Int64?)
    /// A pending entry of the last group.
    case pending(RDBStreamID, deliveryTime: Int64, deliveryCount: UInt64)
    /// A consumer of the last group.
    case consumer([UInt8], seenTime: Int64, activeTime: Int64)
    /// A pending entry that belongs to the last consumer.
    case owned(RDBStreamID)
    /// A pending entry of the last group that `XNACK` has released from its consumer.
    case released(RDBStreamID)
    /// The settings of `XCFGSET`.
    case idempotency(seconds: UInt64, maxSize: UInt64)
    case producer([UInt8])
    /// An idempotent ID of the last producer, and the entry that was added with it.
    case producerEntry([UInt8], RDBStreamID)
    case idempotencyCounters(added: UInt64, duplicates: UInt64)
}

/// The ID of a stream entry.
package struct RDBStreamID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var milliseconds: UInt64
    package var sequence: UInt64

    package static let zero: RDBStreamID = RDBStreamID(milliseconds: 0, sequence: 0)

    package init(milliseconds: UInt64, sequence: UInt64) {
        self.milliseconds = milliseconds
        self.sequence = sequence
    }

    package var description: String { "\(milliseconds)-\(sequence)" }

    package static func < (left: Self, right: Self) -> Bool {
        (left.milliseconds, left.sequence) < (right.milliseconds, right.sequence)
    }
}
