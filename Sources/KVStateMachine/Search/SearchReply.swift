// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftSearch

/// Builds the reply of a query in the shapes of RediSearch, row by row.
final class SearchReply {
    private let request: SearchRequest
    private var rows: (resp2: [KVReply], resp3: [KVReply]) = ([], [])
    private var size: ReplySize = ReplySize()
    /// The approximate memory of the rows.
    private(set) var heldBytes: Int = 0

    init(_ request: SearchRequest) { self.request = request }

    func discard(into garbage: inout Garbage) {
        garbage.take(&rows.resp2)
        garbage.take(&rows.resp3)
    }

    func add(_ row: Row) throws(KVError) {
        let fields: [KVReply] = row.fields.flatMap { [.bytes($0.name), KVReply($0.value)] }
        var (resp2, resp3): ([KVReply], [KVReply]) = ([], [])
        func add(_ name: KVReply, _ value: KVReply) {
            resp2.append(value)
            resp3 += [name, value]
        }
        if !request.isAggregation {
            add(Names.id, .bytes(row.hit.key))
            if request.hasScores { add(Names.score, .double(row.hit.score)) }
            if request.hasPayloads { add(Names.payload, .null) }
        }
        if request.isAggregation || request.hasContent { add(Names.fields, .grouped(fields, .map)) }
        let map: KVReply = .grouped(
            request.isHybrid ? fields : resp3 + [Names.values, .array([])], .map)
        try size.add(map.valueBytes)
        heldBytes += map.valueBytes
        rows.resp2 += resp2
        rows.resp3.append(map)
    }

    func whole(total count: Int) -> KVReply {
        defer { rows = ([], []) }
        let total: KVReply = .integer(Int64(count))
        guard !request.isHybrid else {
            // Report a fixed time: the store reads no clock, and clients expect a positive number.
            return .grouped(
                [
                    .word("total_results"), total, .word("results"), .array(rows.resp3),
                    .word("warnings"), .array([]), .word("execution_time"), .double(0.001),
                ], .map)
        }
        let reply: KVReply = .byProtocol(
            resp2: .array([total] + rows.resp2),
            resp3: .grouped(
                [
                    .word("attributes"), .array([]), .word("format"), .word("STRING"),
                    .word("results"), .array(rows.resp3), .word("total_results"), total,
                    .word("warning"), .array([]),
                ], .map))
        // The cursor 0 says that no rows are left.
        return request.hasCursor ? .array([reply, .integer(0)]) : reply
    }

    static func digest(of definition: IndexDefinition) -> UInt64 {
        var writer: ByteWriter = ByteWriter()
        writer.write(words: definition.words)
        return writer.bytes.withView { ValueDigest($0).rawValue }
    }

    /// The reply of `FT.INFO`. A group of a sharded cluster returns the definition, the counts, and a failure's key and reason.
    static func information(about index: MaintainedIndex, in store: borrowing KVStore)
        -> KVReply
    {
        let figures: IndexReport.Figures = IndexReport.Figures(
            of: index.contents, progress: index.progress)
        guard store.isSharded else {
            return KVReply(IndexReport(index.contents.definition, figures, index.contents.rules))
        }
        var writer: ByteWriter = ByteWriter()
        writer.write(words: index.contents.definition.words)
        for count in figures.counts { writer.write(Int64(count)) }
        writer.write(words: figures.failure.map { [$0.key, Array($0.reason.utf8)] } ?? [])
        return .bytes(writer.bytes)
    }

    private enum Names {
        static let id: KVReply = .word("id")
        static let score: KVReply = .word("score")
        static let payload: KVReply = .word("payload")
        static let fields: KVReply = .word("extra_attributes")
        static let values: KVReply = .word("values")
    }
}

extension KVReply {
    fileprivate static func word(_ text: String) -> KVReply { .bytes(Array(text.utf8)) }

    fileprivate init(_ value: Value) {
        if case .list(let values) = value {
            self = .array(values.map(KVReply.init))
        } else {
            self = value.bytes.map(KVReply.bytes) ?? .null
        }
    }

    init(_ report: IndexReport) {
        func pairs(_ properties: [(name: String, value: IndexReport)]) -> [KVReply] {
            properties.flatMap { [.word($0.name), KVReply($0.value)] }
        }
        switch report {
        case .text(let text): self = .bytes(text)
        case .integer(let number): self = .integer(Int64(number))
        case .number(let number): self = .double(number)
        case .list(let items): self = .array(items.map(KVReply.init))
        case .map(let properties): self = .grouped(pairs(properties), .map)
        case .attribute(let properties, let flags):
            let (start, words): ([KVReply], [KVReply]) = (
                pairs(properties), flags.map(KVReply.word)
            )
            self = .byProtocol(
                resp2: .array(start + words),
                resp3: .grouped(start + [.word("flags"), .array(words)], .map))
        }
    }
}
