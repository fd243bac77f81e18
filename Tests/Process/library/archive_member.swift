// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport

/// A member that archives documents, and then reads them all: see archive.py.
@main enum ArchiveMember {
    static func main() async throws {
        let (directory, address) = (CommandLine.arguments[1], CommandLine.arguments[2])
        let (first, last) = (Int(CommandLine.arguments[3]) ?? 0, Int(CommandLine.arguments[4]) ?? 0)
        try await RaftNode<Archive>.with(
            NodeConfiguration(member: 1, of: [address]), environment: 32 << 20,
            transport: TCPTransport(listen: address),
            fileSystem: POSIXFileSystem(directory: directory)
        ) { node in
            for number in first..<last {
                // Documents stay in memory until a snapshot has them, so the writer must not outrun the snapshots.
                while try await node.read(.linearizable, { $0.wantsSnapshot }) {
                    // The node checks `wantsSnapshot` only after it has applied an entry.
                    _ = try await node.propose(.remove("absent"))
                }
                _ = try await node.propose(.put(document(number), as: "\(number)"))
            }
            for number in 0..<last {
                let found = try await node.read { $0.contents(of: "\(number)") }
                guard found == document(number) else {
                    return print("document \(number) has \(found?.count ?? -1) other bytes")
                }
            }
            print("all are there")
        }
    }

    /// 256 KiB that no other document has.
    private static func document(_ number: Int) -> [UInt8] {
        var random = SplitMix64(seed: UInt64(number))
        return (0..<1 << 15).flatMap { _ in
            withUnsafeBytes(of: random.next()) { Array($0) }
        }
    }
}
