// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import SwiftRaftRDB

/// Turns the elements of one value into the commands that build the value.
struct KeyCommands {
    private var output: KeyOutput
    private var stream: StreamCommands
    private var filter: FilterCommands = FilterCommands()
    /// The command that elements are being collected for, and its arguments so far.
    private var name: String = ""
    private var arguments: [[UInt8]] = []
    private var argumentBytes: Int = 0
    /// The expiries of the hash fields among `arguments`.
    private var fieldExpiries: [(time: Int64, fields: [[UInt8]])] = []

    /// - Parameter referencedEntries: What ``finish(expiry:)`` returned in an earlier pass over the same value.
    init(
        key: [UInt8], database: Int, referencedEntries: [RDBStreamID],
        sink: @escaping ImportItem.Sink
    ) {
        output = KeyOutput(key: key, database: database, sink: sink)
        stream = StreamCommands(referencedEntries: referencedEntries)
    }

    mutating func add(_ element: RDBElement) throws {
        if output.isSkipped { return }
        switch element {
        case .string(let value): try output.emit("SET", [value])
        case .listItem(let item): try collect("RPUSH", item)
        case .setMember(let member): try collect("SADD", member)
        case .scoredMember(let member, let score): try collect("ZADD", score.word, member)
        case .field(let field, let value, let expiry):
            if let expiry { noteExpiry(min(expiry, HeldDeadlines.latestFieldExpiry), of: field) }
            try collect("HSET", field, value)
        case .stream(let part): try stream.add(part, to: &output)
        case .document(let text) where text.count > KVStore.maximumValueBytes:
            output.skip("it is a document of more than 32 MiB")
        case .document(let text): try output.emit("JSON.SET", ["$".word, text])
        case .filter(let part): try filter.add(part, to: &output)
        case .unsupported(let reason): output.skip(reason)
        case .progress: break
        }
    }

    /// Returns the IDs of the stream entries that consumer groups and producers refer to.
    mutating func finish(expiry: Int64?) throws -> [RDBStreamID] {
        try flush()
        let referenced: [RDBStreamID] = output.isSkipped ? [] : try stream.finish(to: &output)
        // Last, or the key could expire between its parts and come back without a TTL.
        if let expiry { try output.emit("PEXPIREAT", [expiry.word]) }
        try output.finish()
        return referenced
    }

    private mutating func noteExpiry(_ time: Int64, of field: [UInt8]) {
        if fieldExpiries.last?.time != time { fieldExpiries.append((time, [])) }
        fieldExpiries[fieldExpiries.count - 1].fields.append(field)
    }

    private mutating func collect(_ command: String, _ words: [UInt8]...) throws {
        name = command
        arguments += words
        argumentBytes += words.reduce(0) { $0 + $1.count + 16 }
        if argumentBytes > 64 << 10 { try flush() }
    }

    private mutating func flush() throws {
        if !arguments.isEmpty { try output.emit(name, arguments) }
        for (time, fields) in fieldExpiries {
            try output.emit("HPEXPIREAT", [time.word, "FIELDS".word, fields.count.word] + fields)
        }
        (arguments, argumentBytes, fieldExpiries) = ([], 0, [])
    }
}
