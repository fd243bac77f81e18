// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftSearch

/// Builds the reply of a query in the shapes of RediSearch, row by row.
final class SearchReply {
    private let request: SearchRequest
    private var rows: (resp2: [KVReply], resp3: [KVReply]) = ([], [])
    /// The encoded rows of one group of a sharded cluster; nil for a whole reply.
    private var encoded: [UInt8]?
    private var size: ReplySize = ReplySize()

    init(_ request: SearchRequest, isPartial: Bool) {
        (self.request, encoded) = (request, isPartial ? [] : nil)
    }

    func add(_ row: Row) throws(KVError) {
        if var bytes = encoded.take() {
            let start: Int = bytes.count
            PartialResult.append(row, to: &bytes)
            encoded = bytes
            return try size.add(bytes.count - start)
        }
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
        let map: KVReply = .grouped(resp3 + [Names.values, .array([])], .map)
        try size.add(map.valueBytes)
        rows.resp2 += resp2
        rows.resp3.append(map)
    }

    func whole(total matchCount: Int) -> KVReply {
        let total: KVReply = .integer(Int64(request.isAggregation ? rows.resp3.count : matchCount))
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

    func partial(_ header: [UInt8]) -> KVReply { .bytes(header + (encoded ?? [])) }

    static func digest(of definition: IndexDefinition) -> UInt64 {
        var writer: ByteWriter = ByteWriter()
        writer.write(words: definition.words)
        return writer.bytes.withView { ValueDigest($0).rawValue }
    }

    /// The reply of `FT.INFO`. A group of a sharded cluster returns the definition, the counts, and a failure's key and reason.
    static func information(about index: SearchIndexes.Index, in store: borrowing KVStore)
        -> KVReply
    {
        let figures: IndexReport.Figures = IndexReport.Figures(
            of: index.contents, progress: index.progress)
        guard store.isSharded else {
            return KVReply(IndexReport(index.contents.definition, figures))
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

/// Combines what the groups of a sharded cluster have answered to a read of an index.
package final class SearchMerge {
    private let (command, arguments, parts): (CommandID, [UInt8], [ArraySlice<UInt8>])

    /// - Parameter arguments: In their log format.
    package init(_ command: CommandID, _ arguments: [UInt8], parts: [ArraySlice<UInt8>]) {
        (self.command, self.arguments, self.parts) = (command, arguments, parts)
    }

    /// Runs one slice of about so many microseconds.
    /// - Returns: nil if more slices have to follow.
    package func proceed(_ steps: inout Int) -> KVReply? {
        Self.reply(to: command, arguments, from: parts)
    }

    /// - Parameter arguments: In their log format.
    package static func reply(
        to command: CommandID, _ arguments: [UInt8], from parts: [ArraySlice<UInt8>]
    )
        -> KVReply
    {
        do {
            guard command.name != "ft.info" else { return try information(from: parts) }
            let request: SearchRequest = try arguments.withView { view in
                Result { try SearchCall(CommandCall(command, view, now: 0)).request(.current) }
            }.get()
            let (total, rows): (Int, [Row]) = try PartialResult.merge(parts, for: request)
            let reply: SearchReply = SearchReply(request, isPartial: false)
            for row in rows { try reply.add(row) }
            return reply.whole(total: total)
        } catch is PartialResult.DefinitionsDiffer {
            return .error(changing)
        } catch {
            return .error(KVError(search: error))
        }
    }

    private static var changing: KVError {
        KVError("TRYAGAIN the index is being changed: retry; not executed")
    }

    private static func information(from parts: [ArraySlice<UInt8>]) throws -> KVReply {
        var (definition, sum): ([[UInt8]]?, IndexReport.Figures) = (nil, IndexReport.Figures())
        for part in parts {
            var reader: ByteReader = ByteReader(Array(part))
            let words: [[UInt8]] = try reader.readWords()
            guard words == definition ?? words else { throw changing }
            definition = words
            for index in sum.counts.indices {
                sum.counts[index] &+= Int(try reader.read(Int64.self))
            }
            let failure: [[UInt8]] = try reader.readWords()
            if failure.count == 2 {
                sum.failure = (failure[0], String(decoding: failure[1], as: UTF8.self))
            }
        }
        return KVReply(IndexReport(try IndexDefinition(definition ?? []), sum))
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

    fileprivate init(_ report: IndexReport) {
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
