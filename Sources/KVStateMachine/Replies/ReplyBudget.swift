// SPDX-License-Identifier: Apache-2.0

public import Raft

/// Adds up one reply, or the replies of one transaction, and applies the limit on their size.
///
/// A reply may have ``KVStore/maximumReplyBytes``. With ``StoreFeature/largeValues``, long values do not count, up to the
/// length of the largest value in total. Adding never makes an oversized reply fit, so callers may check at any point.
package struct ReplyBudget {
    /// The size of everything so far.
    package private(set) var byteCount: Int = 0
    private var longBytes: Int = 0

    package init() {}

    /// - Parameter long: How many of the bytes belong to long values.
    init(_ bytes: Int, long: @autoclosure () -> Int) { add(bytes, long: long()) }

    /// - Parameter long: How many of the bytes belong to long values.
    @inline(__always)
    mutating func add(_ bytes: Int, long: @autoclosure () -> Int) {
        byteCount += bytes
        if bytes > LongValues.threshold { longBytes += min(bytes, long()) }
    }

    /// Adds one string or element of a length.
    @inline(__always)
    package mutating func add(value bytes: Int, overhead: Int = 0) {
        add(bytes, long: bytes)
        byteCount += overhead
    }

    @inline(__always)
    mutating func add(_ reply: KVReply) { add(reply.valueBytes, long: reply.longBytes) }

    @inline(__always)
    mutating func add(_ answer: KVAnswer) { add(answer.valueBytes, long: answer.longBytes) }

    mutating func add(_ other: ReplyBudget) { add(other.byteCount, long: other.longBytes) }

    @inline(__always)
    func isTooLarge(_ semantics: Semantics) -> Bool {
        byteCount > KVStore.maximumReplyBytes
            && (byteCount - longBytes > KVStore.maximumReplyBytes
                || byteCount > semantics.maximumReplyBytes)
    }

    package func isTooLarge(in version: MachineVersion) -> Bool { isTooLarge(Semantics(version)) }
}

extension KVReply {
    /// The part of ``valueBytes`` that belongs to long strings and long stream entries.
    var longBytes: Int {
        switch self {
        case .bytes(let bytes), .marked(let bytes, _):
            bytes.count > LongValues.threshold ? bytes.count : 0
        case .array(let replies), .grouped(let replies, _):
            Self.longEntryBytes(replies) ?? replies.reduce(0) { $0 + $1.longBytes }
        case .ok, .null, .integer, .type, .error, .unmet, .double, .noArray, .published, .boolean: 0
        }
    }

    /// The size of the fields, if the replies have the shape of a stream entry (an ID and an array of strings) and it is long.
    private static func longEntryBytes(_ replies: [KVReply]) -> Int? {
        guard replies.count >= 2, case .bytes = replies[0], case .array(let fields) = replies[1],
            case .bytes = fields.first
        else { return nil }
        let bytes: Int = replies[1].valueBytes
        return bytes > LongValues.threshold ? bytes : nil
    }
}

extension KVReply: MeasuredOutput {
    /// A lower bound on the length of the encoded reply.
    public var minimumEncodedLength: Int {
        // An item counts as `overhead` bytes in `valueBytes`, and takes at least one.
        valueBytes / Self.overhead
    }
}

extension KVAnswer {
    /// The part of ``valueBytes`` that belongs to long strings and elements.
    var longBytes: Int {
        switch self {
        case .value(let value): value.isLong ? value.count : 0
        case .array(let answers): answers.reduce(0) { $0 + $1.longBytes }
        case .elements(let elements): elements.longBytes
        case .streams(let streams): streams.reduce(0) { $0 + $1.entries.longBytes }
        case .later: 0
        case .reply(let reply): reply.longBytes
        }
    }
}

extension Elements {
    /// The size of the long elements in a range of indexes.
    ///
    /// A long element is alone in its page and in its run. So this never reads the disk, and is the same on all members.
    func longBytes(of places: Range<Int>) -> Int {
        func bytes(below node: TreeNode, from start: Int) -> Int {
            guard node.extent.bytes > LongValues.threshold,
                places.overlaps(start..<start + node.extent.count)
            else { return 0 }
            guard node.extent.count > 1 else { return node.extent.bytes }
            var (sum, next): (Int, Int) = (0, start)
            for branch in node.branches {
                sum += bytes(below: branch.node, from: next)
                next += branch.extent.count
            }
            return sum
        }
        return root.map { bytes(below: $0, from: 0) } ?? 0
    }

    /// Returns true if the elements in a range of indexes fit within the reply size limit.
    func fitsAnswer(_ places: Range<Int>, _ semantics: Semantics) -> Bool {
        let overhead: Int = KVReply.overhead * places.count
        return byteCount + overhead <= KVStore.maximumReplyBytes
            || !ReplyBudget(byteCount(of: places) + overhead, long: longBytes(of: places))
                .isTooLarge(semantics)
    }
}
