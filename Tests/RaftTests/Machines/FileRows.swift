// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// A durable list of numbers in one file. A command appends one, and returns the length of the list.
final class FileRows: DurableStateMachine {
    enum Mistake: CaseIterable {
        case writesBeforeCommit, forgetsMetadata, liveSnapshot, skipsByIndex, sharesFile,
            throwsForInput
    }

    /// An error of a database, whose type the library does not know.
    struct Failure: Error, CustomStringConvertible { let description: String }

    struct Probe {
        var (applied, restored, open, mostOpen) = (0, 0, 0, 0)
        var failsCommit = false
        /// Where a snapshot fails: 0 for its start, or else the number of a part.
        var failingSnapshotStep: Int?
        /// Called after a restore has read a part.
        var onRestoredPart: (@Sendable () -> Void)?
        /// The directory of an instance whose hash differs from that of all others.
        var upgradedDirectory: String?
        /// The directory of an instance that throws for every command.
        var failingDirectory: String?
        /// The error that every instance throws for every command.
        var applyError: (any Error)?
        var mistake: Mistake?
        var firstDirectory: String?
    }

    struct Contents: Codable {
        var rows: [Int] = []
        var metadata: [Int: [UInt8]] = [:]
    }

    /// While a file of this name exists beside the rows, opening them reports damage.
    static let damagedFile = "damaged"
    /// While a file of this name exists beside the rows, reading a cached reply reports damage.
    static let damagedRepliesFile = "damaged-replies"

    private(set) var contents = Contents()
    private let directory: String
    private let probe: Locked<Probe>
    private var lastIndex = LogIndex.zero
    private var mistake: Mistake? { probe.withLock { $0.mistake } }

    init(directory: String, _ probe: Locked<Probe>) throws {
        self.probe = probe
        self.directory = probe.withLock {
            $0.open += 1
            $0.mostOpen = max($0.mostOpen, $0.open)
            $0.firstDirectory = $0.firstDirectory ?? directory
            return $0.mistake == .sharesFile ? $0.firstDirectory ?? "" : directory
        }
        try checkDamage(Self.damagedFile)
        guard Files.exists(self.directory + "/rows") else { return }
        var reader = ByteReader(try Files.readAll(self.directory + "/rows", limit: 1 << 30))
        contents = try reader.decode()
    }

    deinit { probe.withLock { $0.open -= 1 } }

    var stateHash: UInt64? {
        let schema: UInt64 = probe.withLock { $0.upgradedDirectory } == directory ? 1 : 0
        return contents.rows.reduce(schema) { $0 &* 31 &+ UInt64($1) }
    }

    func apply(_ command: Int, _ context: ApplyContext) throws -> Int {
        if mistake == .skipsByIndex, exchange(&lastIndex, with: context.index) == context.index {
            return 0
        }
        if mistake == .throwsForInput, command == 3 {
            throw Failure(description: "CHECK constraint failed")
        }
        if let error = probe.withLock({ $0.applyError }) { throw error }
        if probe.withLock({ $0.failingDirectory }) == directory {
            throw Failure(description: "no such column")
        }
        probe.withLock { $0.applied += 1 }
        contents.rows.append(command)
        if mistake == .writesBeforeCommit { try Self.store(contents, in: directory) }
        return contents.rows.count
    }

    func commit(metadata: [(key: Int64, value: [UInt8]?)]) throws {
        if probe.withLock({ $0.failsCommit }) { throw FileError("write", "rows", .inputOutput) }
        for (key, value) in metadata where mistake != .forgetsMetadata {
            contents.metadata[Int(key)] = value
        }
        try Self.store(contents, in: directory)
    }

    func metadata(for key: Int64) throws -> [UInt8]? {
        if key > 0 { try checkDamage(Self.damagedRepliesFile) }
        return contents.metadata[Int(key)]
    }

    private func checkDamage(_ name: String) throws {
        if Files.exists("\(directory)/\(name)") { throw RaftError(.logDamaged, "malformed page") }
    }

    private func checkSnapshot(step: Int) throws {
        guard probe.withLock({ $0.failingSnapshotStep }) == step else { return }
        throw RaftError(.inputOutput, "database is locked")
    }

    func snapshot() throws -> SnapshotParts {
        try checkSnapshot(step: 0)
        var next = 0
        return { [self, count = contents.rows.count] in
            try checkSnapshot(step: next + 1)
            defer { next += 1 }
            return next < (mistake == .liveSnapshot ? contents.rows.count : count)
                ? Array("\(contents.rows[next])".utf8) : nil
        }
    }

    static func restore(_ nextPart: SnapshotParts, into directory: String, _ probe: Locked<Probe>)
        throws
    {
        probe.withLock { $0.restored += 1 }
        var contents = Contents()
        while let part = try nextPart() {
            contents.rows.append(Int(String(decoding: part, as: UTF8.self)) ?? 0)
            probe.withLock { $0.onRestoredPart }?()
        }
        try store(contents, in: directory)
    }

    private static func store(_ contents: Contents, in directory: String) throws {
        var writer = ByteWriter()
        writer.encode(contents)
        let file = try Files.open(directory + "/next", [.write, .create])
        defer { file.close() }
        try Files.pwrite(file, writer.bytes, at: 0)
        try Files.rename(directory + "/next", to: directory + "/rows")
    }
}

extension RaftNode<Durable<FileRows>> {
    var rows: [Int] { get async throws { try await query { $0.contents.rows } } }

    /// Proposes a number with itself as the token.
    @discardableResult
    func insert(_ number: Int) async throws -> Int {
        try await propose(number, as: CommandToken(Array("row \(number)".utf8))).output
    }
}
