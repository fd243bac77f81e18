// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns one client's download of a backup of all groups. The client reads the file from its start, one part at a time.
///
/// Moves are paused until the client has read the last part, disconnects or stalls.
final class BackupDownload {
    private let admin: GroupAdmin
    private var snapshots: ClusterSnapshot?
    /// The positions of the snapshots that are not yet read to their end; nil until they have begun.
    private var remaining: Range<Int>?
    /// What has been read of the first of them.
    private var progress: (header: SnapshotHeader, byteCount: Int, checksum: UInt32)?
    private var frame: ShardedBackupFrame = ShardedBackupFrame()
    private var unsent: [UInt8] = ShardedBackupFrame.header
    private var sentBytes: Int = 0
    private var request: (count: Int, ticket: Ticket)?
    /// In milliseconds.
    private var lastSentAt: UInt64

    private static var partBytes: Int { 256 << 10 }
    private static var stallMilliseconds: UInt64 { 60_000 }
    private static var lost: String {
        "NOSNAPSHOT the snapshots for the backup are no longer available: start the download again"
    }

    /// Answers with a part of the file, which is shorter than `count` only at its end. Offset 0 takes new snapshots.
    static func read(_ count: Int, at offset: Int, from admin: GroupAdmin, _ ticket: Ticket) {
        let client: Client = ticket.client
        if offset == 0 { client.backupDownload = BackupDownload(admin, for: client) }
        guard let download = client.backupDownload as? BackupDownload, download.sentBytes == offset
        else {
            return ticket.refuse(lost)
        }
        download.request = (count, ticket)
        download.advance()
    }

    private init(_ admin: GroupAdmin, for client: Client) {
        (self.admin, lastSentAt) = (admin, admin.member.now)
        snapshots = ClusterSnapshot(admin) { [weak self] result in
            switch result {
            case .failure(let error): self?.fail(error.message)
            case .success(let count):
                self?.remaining = 0..<count
                self?.advance()
            }
        }
        watch(client)
    }

    private func watch(_ client: Client) {
        admin.calls.after(milliseconds: 1000) { [weak self, weak client] in
            guard let self, let client else { return }
            let isStalled: Bool =
                request == nil && admin.member.now - lastSentAt >= Self.stallMilliseconds
            if isStalled || !client.isOpen { client.backupDownload = nil } else { watch(client) }
        }
    }

    private func advance() {
        guard let (count, ticket) = request, let remaining else { return }
        if unsent.count < count, let position = remaining.first {
            let offset: Int = progress?.byteCount ?? 0
            snapshots?.read(offset..<offset + Self.partBytes, ofSnapshot: position) { [weak self] in
                self?.receive($0)
            }
            return
        }
        let part: [UInt8] = Array(unsent.prefix(count))
        unsent.removeFirst(part.count)
        (request, sentBytes, lastSentAt) = (nil, sentBytes + part.count, admin.member.now)
        ticket.answer(byteCount: part.count + 16) { $0.bulk(part, to: &$1) }
        if part.count < count { ticket.client.backupDownload = nil }
    }

    private func receive(_ bytes: [UInt8]?) {
        var reader: ByteReader = ByteReader(bytes ?? [])
        guard let bytes, let header = progress?.header ?? (try? SnapshotHeader(from: &reader))
        else { return fail(Self.lost) }
        let byteCount: Int = (progress?.byteCount ?? 0) + bytes.count
        let checksum: UInt32 = CRC32C.checksum(
            bytes, in: bytes.indices, continuing: progress?.checksum ?? 0)
        progress = (header, byteCount, checksum)
        unsent += bytes
        if bytes.count < Self.partBytes {
            frame.add(
                cluster: header.cluster, term: header.term, index: header.index, time: header.time,
                byteCount: byteCount, checksum: checksum)
            (progress, remaining) = (nil, remaining?.dropFirst())
            if remaining?.isEmpty == true { unsent += frame.trailer }
        }
        advance()
    }

    private func fail(_ text: String) {
        guard let (_, ticket) = request.take() else { return }
        ticket.refuse(text)
        ticket.client.backupDownload = nil
    }
}
