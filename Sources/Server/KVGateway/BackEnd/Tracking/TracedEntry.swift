// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns the changes of an applied entry until its outcomes have shown which of its commands belong to tracking clients.
///
/// The store does not know who sent a command, so commands are recognized by their ``Fingerprint``. If two clients have
/// commands with the same fingerprint in one entry, neither owns the changes, and the script reads of both count for both.
struct TracedEntry {
    let index: LogIndex
    /// The ids of the clients that wait for outcomes, and have not been told of the entry's changes.
    let waitingClients: Set<UInt64>

    private let changes: [News.Changes]
    private let commands: [CommandTrace.Command]
    /// The indexes in ``commands``, by fingerprint.
    private let positions: [Fingerprint: [Int]]
    private var claimCounts: [Claim: Int] = [:]

    private struct Claim: Hashable {
        let client: UInt64
        let fingerprint: Fingerprint
    }

    init(index: LogIndex, _ changes: [News.Changes], _ trace: CommandTrace, waiting: Set<UInt64>) {
        self.index = index
        self.changes = changes
        waitingClients = waiting
        commands = trace.commands
        positions = Dictionary(grouping: trace.commands.indices) { trace.commands[$0].fingerprint }
    }

    /// Records that one command of the entry came from a client.
    /// - Returns: The keys that the command's scripts may have read; nil if they are unknown.
    mutating func claim(_ fingerprint: Fingerprint, for client: UInt64) -> [[UInt8]]? {
        guard let found = positions[fingerprint] else { return nil }
        let claim = Claim(client: client, fingerprint: fingerprint)
        claimCounts[claim, default: 0] += 1
        let reads = found.compactMap { commands[$0].scriptReads }
        guard reads.count == found.count else { return nil }
        // The client's first claim has returned the same keys.
        return claimCounts[claim] == 1 ? reads.flatMap(\.self) : []
    }

    /// True if all commands with this fingerprint came from the client.
    func isOwned(_ fingerprint: Fingerprint, by client: UInt64) -> Bool {
        claimCounts[Claim(client: client, fingerprint: fingerprint)]
            == positions[fingerprint]?.count
    }

    /// Calls `body` with each changed key, and the fingerprint of the command that changed it if that is known.
    func forEachChange(_ body: ([UInt8], Fingerprint?) -> Void) {
        for part in changes {
            var number = part.numbers.lowerBound
            Change.visit(part.bytes) { change in
                let next = commands.partitionPoint { $0.firstChange <= number }
                let isByCommand = next > 0 && change.cause.command != nil
                body(change.key, isByCommand ? commands[next - 1].fingerprint : nil)
                number += 1
            }
        }
    }
}
