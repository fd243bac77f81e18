// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft
internal import SwiftRaftHTTP

/// How much of a snapshot has been sent.
struct BackupProgress {
    let index: LogIndex
    var offset = 0
    /// How many bytes the part has that is being sent.
    var partBytes = 0

    /// The most that a member gives at a time.
    static let maximumPartBytes = 64 << 10
}

// A backup is a member's snapshot as it is. Its length is not known before, so it comes in chunks, the last of which says
// that it is whole.
extension WebSession {
    /// Sends the snapshot that stands for an entry.
    mutating func sendSnapshot(_ index: LogIndex) {
        exchange?.backup = BackupProgress(index: index)
        askForSnapshotPart()
    }

    private mutating func askForSnapshotPart() {
        guard let backup = exchange?.backup else { return }
        let read = StoreCommand(
            "KV.SNAPSHOT", "READ", "\(backup.index)", backup.offset, BackupProgress.maximumPartBytes
        )
        RequestWriter.append(read.words, to: &commands)
        progress.awaited = [.snapshotPart]
    }

    /// Takes a reply to that, but for the bytes.
    mutating func takeSnapshotPart(_ part: ReplyReader.Part) {
        guard let exchange, let backup = exchange.backup else { return }
        switch part {
        case .value(let count):
            if !progress.isAnswered {
                beginResponse(
                    .ok, "application/octet-stream", length: nil,
                    [
                        ("Transfer-Encoding", "chunked"),
                        ("Content-Disposition", "attachment; filename=\"\(backup.index).kvd\""),
                    ])
            }
            self.exchange?.backup?.partBytes = count
            progress.isSendingValue = true
            if count > 0 { output.append { $0 += "\(String(count, radix: 16))\r\n".utf8 } }
        case .valueEnd:
            let count = backup.partBytes
            if count > 0 { output.append { $0 += "\r\n".utf8 } }
            self.exchange?.backup?.offset += count
            guard count < BackupProgress.maximumPartBytes else { return askForSnapshotPart() }
            output.append { $0 += "0\r\n\r\n".utf8 }
            progress.awaited = []
            concludeExchange()
        case .error(let text):
            progress.awaited = []
            // What was sent must not be taken for all.
            if progress.isAnswered { breakOff() } else { fail(WebError(reply: text)) }
        case .status, .integer, .null, .list, .bytes: break
        }
    }
}
