// SPDX-License-Identifier: Apache-2.0

import Raft

/// A summary that the home gets in place of a large value, which stays in its own group.
struct KeyOutline {
    enum Kind: UInt8 {
        case other, list, set, sortedSet, hash, stream

        init(_ entry: Entry) {
            let kinds: [(DataType, Kind)] = [
                (.list, .list), (.set, .set), (.sortedSet, .sortedSet), (.hash, .hash),
                (.stream, .stream),
            ]
            self = kinds.first { entry.hasType($0.0) }?.1 ?? .other
        }

        /// - Parameter reply: The reply to `TYPE`.
        /// - Returns: nil if the key does not exist.
        static func named(by reply: KVReply) -> Kind? {
            guard case .type(let type) = reply else { return .other }
            return switch type {
            case .none: nil
            case .string: .other
            case .list: .list
            case .set: .set
            case .sortedSet: .sortedSet
            case .hash: .hash
            case .stream: .stream
            }
        }

        /// The command that creates a value of this kind, with one element if there is no sample.
        func creation(as key: [UInt8], sample: [[UInt8]] = []) -> KVCommand? {
            let (name, element): (String, [String]) =
                switch self {
                case .other: ("SET", [""])
                case .list: ("RPUSH", [""])
                case .set: ("SADD", [""])
                case .sortedSet: ("ZADD", ["0", ""])
                case .hash: ("HSET", ["", ""])
                case .stream: ("XADD", ["0-1", "", ""])
                }
            return try? KVCommand(
                [Array(name.utf8), key] + (sample.isEmpty ? element.map { Array($0.utf8) } : sample)
            )
        }
    }

    /// The result of one call in a ``CallTrial``.
    struct Answer {
        let call: [UInt8]
        /// nil if it is too long to ship.
        let reply: KVReply?
        /// True if the reply has a ``KVReply/limitError(under:)``. It is never set without ``StoreFeature/atomicLimits``.
        var isLimit: Bool = false

        var byteCount: Int { call.count + (reply?.valueBytes ?? 0) + 16 }
    }

    let kind: Kind
    let deadline: Int64?
    /// The number of elements. It is nil if the stand-in cannot mirror the key, for example because fields expire.
    let count: Int64?
    /// The arguments that create the stand-in.
    private(set) var sample: [[UInt8]] = []
    var answers: [Answer] = []

    /// - Parameters:
    ///   - sampleCount: The most elements to take from each end.
    ///   - sampleBytes: The most bytes of all of them.
    init(_ entry: Entry, sampleCount: Int, sampleBytes: Int) {
        (kind, deadline) = (Kind(entry), entry.hasDeadline ? entry.deadline : nil)
        switch kind {
        case .other: count = 0
        case .hash: count = entry.hasExpiringFields ? nil : Int64(entry.elements.count)
        case .stream:
            let last: EntryID = entry.elements.stream.last
            count = last == .zero ? nil : Int64(entry.elements.entries().count)
            if last != .zero { sample = [last.text, [], []] }
        case .list, .set, .sortedSet:
            let all: Range<Int> = 0..<entry.elements.count
            count = Int64(all.count)
            guard sampleCount > 0 else { break }
            let head: [[[UInt8]]] = words(
                of: entry.elements, all.prefix(sampleCount), isReversed: false, sampleBytes / 2)
            let tail: [[[UInt8]]] = words(
                of: entry.elements, all.dropFirst(head.count).suffix(sampleCount), isReversed: true,
                sampleBytes / 2)
            sample = Array((head + tail.reversed()).joined())
        }
    }

    var byteCount: Int { answers.reduce(sample.reduce(0) { $0 + $1.count }) { $0 + $1.byteCount } }

    private func words(
        of elements: Elements, _ places: Range<Int>, isReversed: Bool, _ maximumBytes: Int
    ) -> [[[UInt8]]] {
        var (words, left): ([[[UInt8]]], Int) = ([], maximumBytes)
        guard !places.isEmpty else { return [] }
        elements.visit(places, isReversed: isReversed) { element in
            left -= element.name.count + 32
            guard left >= 0 else { return false }
            words.append(
                (kind == .sortedSet ? [Array("\(element.score)".utf8)] : []) + [element.name.bytes])
            return true
        }
        return words
    }
}

extension KeyOutline: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        guard let kind = Kind(rawValue: try reader.read()) else {
            throw DecodingFailure("a kind of value", at: reader.position)
        }
        self.kind = kind
        (deadline, count, sample, answers) = try (
            reader.field(), reader.field(), reader.field(), reader.field()
        )
    }

    func write(to writer: inout ByteWriter) {
        writer.write(fields: kind.rawValue, deadline, count, sample, answers)
    }
}

extension KeyOutline.Answer: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        let (call, flags): ([UInt8], (first: Bool, second: Bool)) = try (
            reader.readCounted(), reader.flags()
        )
        let reply: KVReply? = flags.first ? try KVReply(from: &reader) : nil
        self.init(
            call: call, reply: flags.second ? reply?.markedAsLimit : reply, isLimit: flags.second)
    }

    func write(to writer: inout ByteWriter) {
        writer.write(counted: call)
        writer.write(flags: reply != nil, isLimit)
        reply?.write(to: &writer)
    }
}
