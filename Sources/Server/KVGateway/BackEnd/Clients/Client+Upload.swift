// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

extension Client {
    func receive(_ part: RequestPart) {
        if part.offset == 0 { upload = LargeRequest(capacity: part.totalBytes) }
        guard upload?.count == part.offset else { return upload = nil }
        upload?.storage += part.bytes
    }

    /// Takes the command that has arrived in parts.
    /// - Returns: nil if it is not valid. It is checked because it is proposed without another check.
    func takeUpload(of command: LogCommand, _ details: LogDetails) -> LargeRequest? {
        guard let large = upload.take(), large.count >= LogCommand.headerBytes,
            details.reads.allSatisfy({
                $0.arguments.upperBound <= large.count - LogCommand.headerBytes
            })
        else { return nil }
        var reader: ByteReader = large.reader(as: command.id)
        return (try? KVCommand(from: &reader)) == nil ? nil : large
    }
}
