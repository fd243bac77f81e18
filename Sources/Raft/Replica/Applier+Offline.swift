// SPDX-License-Identifier: Apache-2.0

// Applies entries and writes backups synchronously, for tools that use a state machine without a running member.
extension Applier where Machine: ~Copyable {
    mutating func applyAtOnce(_ entry: LogEntry, _ precautions: Precautions?) throws(RaftError) {
        // Await the commands of stream 0, which no member has, so that no command's output is kept.
        var applied: Applied? = try apply(entry, awaiting: StreamID(rawValue: 0), precautions)
        while applied == nil {
            try settleValues()
            applied = try proceed()
        }
        try settleValues()
        while clearLeftovers() {}
    }

    @discardableResult
    mutating func writeBackup(
        at origin: Origin, of identity: Identity, as path: String = Backup.path,
        in directory: any FileSystem
    ) throws(RaftError) -> Backup {
        while clearLeftovers() {}
        var need: SnapshotNeed = .begin
        return try Backup.write(origin, of: identity, as: path, in: directory) {
            () throws(RaftError) -> [UInt8]? in
            guard need != .nothing else { return nil }
            try settleValues()
            guard let part = capture(need, until: { $0 >= 1 << 20 }), part.progress != .overrun
            else {
                throw stateFailure ?? durable?.snapshotFailure
                    ?? RaftError(.inputOutput, "the state machine could not write a snapshot")
            }
            need = part.progress == .done ? .nothing : .part
            do throws(EncodingFailure) { return try part.bytes() } catch {
                throw RaftError(.inputOutput, "\(NodeEvent.stateNotEncoded): \(error)")
            }
        }
    }
}
