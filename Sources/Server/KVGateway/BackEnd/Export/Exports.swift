// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// What a connection has chosen with `REPLCONF`.
package struct ExportOptions {
    /// False for a replica, which expects a stream of commands after the file.
    var wantsOnlyFile: Bool = false
    var wantsOnlyFunctions: Bool = false
    var format: RDBExport.Format = .redis
    /// True in a sharded cluster, unless the connection has selected one group.
    var coversAllGroups: Bool = false
}

/// Owns the RDB downloads that are in progress on this member.
final class Exports {
    private let member: MemberState
    private let reads: ReadBatcher
    private var transfers: [ExportTransfer] = []

    /// A transfer may hold a whole element and its encoding, which ``ClientMemory`` does not count.
    private static var maximumTransfers: Int { 2 }

    init(_ member: MemberState, _ reads: ReadBatcher) {
        self.member = member
        self.reads = reads
    }

    /// Starts a download. The file has every write that a read with this consistency would see.
    func begin(_ options: ExportOptions, _ consistency: ReadConsistency, _ ticket: Ticket) {
        reads.add(for: ticket, consistency) { [self] store in
            transfers.removeAll(where: \.hasEnded)
            guard transfers.count < Self.maximumTransfers else {
                return ticket.refuse(
                    "BUSY this member is already sending \(Self.maximumTransfers) RDB files; not executed"
                )
            }
            let export: RDBExport =
                options.wantsOnlyFunctions
                ? RDBExport(functionsOf: store) : RDBExport(ofSnapshotIn: options.format)
            let transfer: ExportTransfer = ExportTransfer(export, ticket, member)
            transfers.append(transfer)
            member.diagnostics.counts.exports += 1
            if options.coversAllGroups, !options.wantsOnlyFunctions, let node = member.groups {
                transfer.start(withGroupsOf: node, in: options.format)
            } else {
                transfer.start(needsSnapshot: !options.wantsOnlyFunctions)
            }
        }
    }

    /// Call this with every status of the node, at least twice a second.
    func observe(_ status: NodeStatus) {
        for transfer in transfers { transfer.observe(status) }
        transfers.removeAll(where: \.hasEnded)
    }

    /// Sends more to a client that may have read its output.
    @inline(__always)
    func resume(_ client: Client) {
        if !transfers.isEmpty { transfer(of: client)?.advance() }
    }

    /// Ends the download of a connection that is closing.
    func cancel(_ client: Client) {
        transfer(of: client)?.fail("ERR the export was cancelled because the connection is closing")
    }

    @inline(never)
    private func transfer(of client: Client) -> ExportTransfer? {
        transfers.first { $0.client === client && !$0.hasEnded }
    }
}
