// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftSearch

/// Combines what the groups of a sharded cluster have answered to a read of an index.
package final class SearchMerge {
    private let (command, arguments): (CommandID, [UInt8])
    private var parts: [ArraySlice<UInt8>]
    private var work: (merge: ResultMerge, reply: SearchReply)?

    /// - Parameter arguments: In their log format, as they were sent to the groups.
    package init(_ command: CommandID, _ arguments: [UInt8], parts: [ArraySlice<UInt8>]) {
        (self.command, self.arguments, self.parts) = (command, arguments, parts)
    }

    /// Merges without a pause.
    package static func reply(
        to command: CommandID, _ arguments: [UInt8], from parts: [ArraySlice<UInt8>]
    )
        -> KVReply
    {
        let merge: SearchMerge = SearchMerge(command, arguments, parts: parts)
        while true {
            var steps: Int = .max
            if let reply = merge.proceed(&steps) { return reply }
        }
    }

    /// Runs one slice of about `steps` microseconds.
    /// - Returns: nil if more slices have to follow.
    package func proceed(_ steps: inout Int) -> KVReply? {
        do {
            guard command.name != "ft.info" else { return try information() }
            let (merge, reply): (ResultMerge, SearchReply) = try work ?? begin()
            work = (merge, reply)
            let isDone: Bool = try IndexRead.scaling(&steps, merge.proceed)
            for row in merge.takeRows() { try reply.add(row) }
            return isDone ? reply.whole(total: merge.total) : nil
        } catch is ResultMerge.DefinitionsDiffer {
            return .error(KVError("TRYAGAIN the index is being changed: retry; not executed"))
        } catch {
            return .error(KVError(search: error))
        }
    }

    private func begin() throws -> (ResultMerge, SearchReply) {
        let request: SearchRequest = try arguments.withView { view in
            Result { try SearchCall(CommandCall(command, view, now: 0)).routedRequest() }
        }.get()
        return (try ResultMerge(exchange(&parts, with: []), for: request), SearchReply(request))
    }

    private func information() throws -> KVReply {
        var (definition, sum): ([[UInt8]]?, IndexReport.Figures) = (nil, IndexReport.Figures())
        for part in parts {
            var reader: ByteReader = ByteReader(Array(part))
            let words: [[UInt8]] = try reader.readWords()
            guard words == definition ?? words else { throw ResultMerge.DefinitionsDiffer() }
            definition = words
            for index in sum.counts.indices {
                sum.counts[index] &+= Int(try reader.read(Int64.self))
            }
            let failure: [[UInt8]] = try reader.readWords()
            if failure.count == 2 {
                sum.failure = (failure[0], String(decoding: failure[1], as: UTF8.self))
            }
        }
        return KVReply(IndexReport(try IndexDefinition(definition ?? []), sum, .current))
    }
}

/// Lets the node that merges a query choose its rules, so that all groups use the same ones during an upgrade.
///
/// Once the directory has machine version 16, the node inserts a marker word after the query. A client cannot send the
/// marker itself, because it is not a valid option.
package enum RoutedQuery {
    fileprivate static let marker: [UInt8] = Array("KV.RULES.16".utf8)

    fileprivate static func marks(_ command: CommandID) -> Bool {
        command.name == "ft.search" || command.name == "ft.aggregate"
    }

    /// - Parameter arguments: In their log format.
    package static func mark(_ arguments: inout [UInt8], of command: CommandID) {
        guard marks(command) else { return }
        var (reader, writer): (ByteReader, ByteWriter) = (ByteReader(arguments), ByteWriter())
        for _ in 0..<2 { guard (try? reader.readCountedRange()) != nil else { return } }
        writer.write(counted: marker)
        arguments.insert(contentsOf: writer.bytes, at: reader.position)
    }
}

extension SearchCall {
    /// The request that a node has sent to all groups.
    func routedRequest() throws -> SearchRequest {
        guard RoutedQuery.marks(command), words.count > 2, words[2] == RoutedQuery.marker else {
            return try request(.release3)
        }
        var unmarked: SearchCall = self
        unmarked.words.remove(at: 2)
        return try unmarked.request(.current)
    }
}
