// SPDX-License-Identifier: Apache-2.0

import SwiftRaftRDB

/// Turns an RDB file, an AOF file, or an AOF file with an RDB preamble into the commands that build its data.
///
/// Use the same reader for all passes over a file. The first pass collects what
/// ``StreamCommands`` needs in the later ones.
final class DataReader {
    /// Where and why a file cannot be read.
    struct Damage: Error {
        let position: Int
        let cause: RDBError
    }

    /// True if the file has commands. They may refer to keys whose TTL has passed since.
    private(set) var hasCommands: Bool = false
    /// The incomplete command or transaction at the end of the file, which was ignored.
    private(set) var ignoredTail: Range<Int>?
    /// The database in which the replication stream continues after the file.
    private(set) var selectedDatabase: Int = 0
    private let mayBeTruncated: Bool
    private let name: String?
    /// The stream entries that are referred to, by the offset of their stream.
    private var references: [Int: [RDBStreamID]] = [:]
    private var referenceCount: Int = 0

    /// - Parameter name: The name of the file, if an unsupported command should be reported with its offset.
    init(mayBeTruncated: Bool, name: String? = nil) {
        self.name = name
        self.mayBeTruncated = mayBeTruncated
    }

    /// - Parameter bytes: Returns some bytes from an offset on, and none at the end.
    func read(_ bytes: @escaping (Int) throws -> [UInt8], into sink: @escaping ImportItem.Sink)
        throws
    {
        guard let first = try bytes(0).first else { return }
        let isAOF: Bool = first == UInt8(ascii: "*") || first == UInt8(ascii: "#")
        let end: Int = isAOF ? 0 : try readRDB(bytes, into: sink)
        if !isAOF, Self.isEndMarker(try bytes(end)), try bytes(end + 40).isEmpty { return }
        try readCommands(bytes, from: end, into: sink)
    }

    /// `redis-cli --rdb -` leaves the 40 hexadecimal digits in its output that end a diskless transfer.
    private static func isEndMarker(_ bytes: [UInt8]) -> Bool {
        bytes.count == 40 && bytes.text.allSatisfy(\.isHexDigit)
    }

    /// Returns the offset after the checksum.
    private func readRDB(
        _ bytes: @escaping (Int) throws -> [UInt8], into sink: @escaping ImportItem.Sink
    ) throws -> Int {
        var offset: Int = 0
        var readFailure: (any Error)?
        var decoder: RDBFileDecoder = RDBFileDecoder(
            RDBInput(limits: ImportItem.limits) {
                do {
                    let more: [UInt8] = try bytes(offset)
                    offset += more.count
                    return more
                } catch {
                    readFailure = error
                    return []
                }
            })
        do { try readRecords(from: &decoder, into: sink) } catch let error as RDBError {
            throw readFailure ?? Damage(position: decoder.position, cause: error)
        }
        return decoder.position
    }

    private func readRecords(
        from decoder: inout RDBFileDecoder, into sink: @escaping ImportItem.Sink
    )
        throws
    {
        referenceCount = 0
        while let record = try decoder.next() {
            switch record {
            case .auxiliary(let name, let value):
                if name == "lua".word { try sink(.load(value, isLibrary: false)) }
                if name == "repl-stream-db".word { selectedDatabase = max(0, Int(value.text) ?? 0) }
            case .library(let code): try sink(.load(code, isLibrary: true))
            case .unsupported(let what): try sink(.unsupported(what))
            case .key(let key, let database, _, let expiry):
                let start: Int = decoder.position
                var commands: KeyCommands = KeyCommands(
                    key: key, database: database, referencedEntries: references[start] ?? [],
                    sink: sink)
                while case .element(let element)? = try decoder.next() { try commands.add(element) }
                try keep(try commands.finish(expiry: expiry), ofStreamAt: start)
            case .element, .endOfKey: break
            }
        }
    }

    private func keep(_ ids: [RDBStreamID], ofStreamAt start: Int) throws {
        if ids.isEmpty { return }
        references[start] = ids
        referenceCount += ids.count
        if referenceCount > StreamCommands.maximumReferences {
            throw StreamCommands.tooManyReferences
        }
    }

    private func readCommands(
        _ bytes: @escaping (Int) throws -> [UInt8], from start: Int,
        into sink: @escaping ImportItem.Sink
    ) throws {
        var reader: AOFReader = AOFReader(from: start, read: bytes)
        let translator: CommandTranslator = CommandTranslator()
        // The offset of the transaction that is open, or else of the next command.
        var unfinished: Int = start
        let locatingSink: ImportItem.Sink = { [name] item in
            guard let name, case .unsupported(let what) = item else { return try sink(item) }
            try sink(.unsupported("\(what) (byte \(unfinished) of \(name))"))
        }
        while true {
            let command: [[UInt8]]?
            do { command = try reader.next() } catch let error as RDBError {
                throw Damage(position: reader.position, cause: error)
            }
            guard let command else { break }
            hasCommands = true
            do { try translator.take(command, into: locatingSink) } catch let error as RDBError {
                throw Damage(position: unfinished, cause: error)
            }
            if !translator.isInTransaction { unfinished = reader.position }
        }
        guard translator.isInTransaction || reader.incompleteBytes > 0 else { return }
        if !translator.isInTransaction { unfinished = reader.position }
        guard mayBeTruncated, hasCommands || start > 0 else {
            throw Damage(
                position: unfinished, cause: RDBError("it ends inside a command or transaction"))
        }
        ignoredTail = unfinished..<(reader.position + reader.incompleteBytes)
    }
}
