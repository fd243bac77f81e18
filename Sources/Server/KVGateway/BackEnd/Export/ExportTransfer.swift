// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns one RDB download: it waits for a snapshot, feeds the file to an ``RDBExport``, and sends the result as the client reads.
///
/// The client gets line feeds while it waits, then `$length`, the file, and the end of the connection.
final class ExportTransfer {
    private let ticket: Ticket
    private let member: MemberState
    /// nil once the transfer has ended.
    private var export: RDBExport? {
        // That ends the pause of moves.
        didSet { if export == nil { snapshot = .ready(.zero) } }
    }
    private var snapshot: Snapshot = .ready(.zero)
    private var isReading: Bool = false
    /// True once the length has been sent. From then on, the client would take an error reply for a part of the file.
    private var hasAnnounced: Bool = false
    /// When bytes were last sent, in milliseconds.
    private var lastSentAt: UInt64

    private enum Snapshot {
        /// A snapshot must cover this entry. So many have been requested, the last one at this time in milliseconds.
        case awaited(LogIndex, attempts: Int, requestedAt: UInt64)
        case ready(LogIndex)
        /// One for each group of a sharded cluster.
        case cluster(any GroupSnapshots)
    }

    /// A member gives a snapshot up if too much changes while it is written.
    private static var maximumAttempts: Int { 5 }
    private static var maximumUnsentBytes: Int { 256 << 10 }
    private static var keepAliveMilliseconds: UInt64 { 1000 }
    private static var stallMilliseconds: UInt64 { 60_000 }

    init(_ export: RDBExport, _ ticket: Ticket, _ member: MemberState) {
        self.export = export
        self.ticket = ticket
        self.member = member
        lastSentAt = member.now
    }

    var client: Client { ticket.client }

    var hasEnded: Bool { export == nil }

    func start(needsSnapshot: Bool) {
        guard needsSnapshot else { return advance() }
        snapshot = .awaited(member.appliedIndex, attempts: 0, requestedAt: 0)
        member.node.status { [self] in observe($0) }
    }

    func start(withGroupsOf node: any NodeGroups, in format: RDBExport.Format) {
        isReading = true
        snapshot = .cluster(
            node.takeSnapshots { [weak self] result in
                guard let self, !hasEnded else { return }
                switch result {
                case .failure(let error): fail(error.message)
                case .success(let count):
                    (export, isReading) = (
                        RDBExport(ofSnapshotIn: format, snapshotCount: count), false
                    )
                    advance()
                }
            })
    }

    func observe(_ status: NodeStatus) {
        guard !hasEnded else { return }
        let silence: UInt64 = member.now - lastSentAt
        if client.outputBytes >= Self.maximumUnsentBytes, silence >= Self.stallMilliseconds {
            return fail("ERR the export was cancelled because the client stopped reading")
        }
        if !hasAnnounced, silence >= Self.keepAliveMilliseconds { send([UInt8(ascii: "\n")]) }
        guard case .awaited(let index, let attempts, let requestedAt) = snapshot else { return }
        if status.snapshotIndex >= index, status.snapshotIndex > .zero {
            snapshot = .ready(status.snapshotIndex)
            return advance()
        }
        // A status from just before the last request does not show that request yet.
        guard !status.isTakingSnapshot, attempts == 0 || member.now - requestedAt >= 250 else {
            return
        }
        guard attempts < Self.maximumAttempts else {
            return fail("ERR this member could not write a snapshot for the export; see its log")
        }
        snapshot = .awaited(index, attempts: attempts + 1, requestedAt: member.now)
        member.node.takeSnapshot()
    }

    /// Continues until the snapshot has to be read or the client has to read.
    func advance() {
        if case .awaited = snapshot { return }
        while let export, !isReading {
            guard client.outputBytes < Self.maximumUnsentBytes else { return client.awaitOutput() }
            let step: RDBExport.Step
            do throws(KVError) { step = try export.next() } catch { return fail(error.message) }
            switch step {
            case .read(let range): read(range, ofSnapshot: export.currentSnapshot)
            case .announce(let byteCount):
                hasAnnounced = true
                send(Array("$\(byteCount)\r\n".utf8))
            case .send(let bytes): send(bytes)
            case .done:
                self.export = nil
                client.send(.close)
                ticket.confirm()
            }
        }
    }

    /// Ends the transfer. A client that has a part of the file sees the connection close before the announced length.
    func fail(_ text: String) {
        export = nil
        if hasAnnounced { client.evict(.exportFailed) } else { ticket.refuse(text) }
    }

    private func read(_ range: Range<Int>, ofSnapshot position: Int) {
        isReading = true
        switch snapshot {
        case .awaited: break
        case .ready(let index):
            member.node.readSnapshot(at: index, from: range.lowerBound, count: range.count) {
                [self] in receive($0)
            }
        case .cluster(let groups):
            groups.read(range, ofSnapshot: position) { [weak self] in self?.receive($0) }
        }
    }

    private func receive(_ bytes: [UInt8]?) {
        isReading = false
        guard let export else { return }
        guard let bytes else {
            return fail(
                "NOSNAPSHOT the snapshot for the export was replaced or is damaged; try again")
        }
        export.receive(bytes)
        advance()
    }

    private func send(_ bytes: [UInt8]) {
        lastSentAt = member.now
        client.send(.raw(bytes), byteCount: bytes.count)
    }
}
