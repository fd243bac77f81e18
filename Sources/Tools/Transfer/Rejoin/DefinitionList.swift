// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import SwiftRaftAdmin

/// The users, function libraries and indexes of a cluster, each as one line of text.
struct DefinitionList {
    private var lines: Set<String> = []

    init(of cluster: ReplayedCluster) throws {
        for user in cluster.directory.inspect({ $0.users.all }) {
            lines.insert("user=" + user.text(nil).word.escaped)
        }
        // Only the argument of KV.DEFINE, which `Definitions` describes, has the indexes as they were created.
        var writer: ByteWriter = ByteWriter()
        cluster.directory.inspect { Definitions(of: $0, at: .zero) }.update.write(to: &writer)
        var command: ByteReader = ByteReader(writer.bytes)
        _ = try command.read(UInt16.self)
        var reader: ByteReader = ByteReader(try command.readCounted())
        let (_, flags): (UInt64, UInt64) = try (reader.read(), reader.read())
        for code in try Self.words(from: &reader) { lines.insert("functions=" + code.escaped) }
        guard flags >> 63 == 1 else { return }
        for _ in 0..<(try reader.read(UInt32.self)) {
            lines.insert(
                "index=" + Array(try Self.words(from: &reader).joined(separator: " ".utf8)).escaped)
        }
    }

    /// A changed definition appears as removed and added.
    func changes(since base: DefinitionList) -> [String] {
        base.lines.subtracting(lines).sorted().map { "change=removed " + $0 }
            + lines.subtracting(base.lines).sorted().map { "change=added " + $0 }
    }

    private static func words(from reader: inout ByteReader) throws -> [[UInt8]] {
        try (0..<reader.read(UInt32.self)).map { _ in try reader.readCounted() }
    }
}
