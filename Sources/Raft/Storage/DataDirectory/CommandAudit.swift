// SPDX-License-Identifier: Apache-2.0

/// Checks at a start that this program can decode every logged command that the member may have to apply again.
///
/// A start replays only the entries after the newest snapshot. So a changed `Codable` type could go unnoticed until that
/// snapshot is damaged, when the old program is long gone. The audit changes no file.
struct CommandAudit: Sendable {
    /// Decodes a command, and returns whether the result keeps all of its data.
    private let decode: @Sendable (ByteReader) throws(DecodingFailure) -> Bool
    private let newestVersion: MachineVersion

    /// Returns nil unless the commands are encoded through `Codable`, where an edit of the type changes the format.
    /// A durable state machine always uses `Codable`.
    init?<Machine: StateMachine & ~Copyable>(_: Machine.Type) {
        guard Machine.Command.self is any Decodable.Type,
            Machine._durable != nil || !(Machine.Command.self is any WireCodable.Type)
        else { return nil }
        newestVersion = Machine.machineVersions.upperBound
        decode = { bytes throws(DecodingFailure) in
            var (reader, writer): (ByteReader, ByteWriter) = (bytes, ByteWriter())
            let command: Machine.Command = try Machine.readCommand(from: &reader)
            try reader.finish()
            Machine.write(command: command, to: &writer)
            return writer.failure != nil || writer.bytes.count >= bytes.remaining
        }
    }

    /// Decodes the commands after the older of the two kept snapshots, or all commands if there are fewer snapshots.
    /// - Returns: A warning if a command loses data, as after the renaming of an optional property. That is no error,
    ///   because it also happens to an old program during an upgrade that adds an optional property.
    /// - Throws: `.undecodableEntry`. Files that cannot be read are left to the recovery.
    func run(in fileSystem: any FileSystem, of identity: Identity) throws(RaftError) -> String? {
        guard let snapshots = try? SnapshotStore.indexes(in: fileSystem),
            let segments = try? Storage.segmentNumbers(in: fileSystem),
            let log = try? LogSalvage(segments, in: fileSystem, of: identity, commands: { $0 })
        else { return nil }
        var unfinished: UnfinishedCommands = UnfinishedCommands()
        var lossy: CommandPosition?
        do throws(RaftError) {
            try log.forEach(after: snapshots.dropFirst().first ?? .zero) {
                entry throws(RaftError) in
                let found: CommandPosition? = try check(entry, &unfinished)
                lossy = lossy ?? found
            }
        } catch {
            if error.code == .undecodableEntry { throw error }
        }
        return lossy.map { NodeEvent.commandPartIgnored + "\($0)" }
    }

    /// Decodes the commands of an entry, and returns the first one that loses data.
    private func check(_ entry: LogEntry, _ unfinished: inout UnfinishedCommands) throws(RaftError)
        -> CommandPosition?
    {
        // This ends the audit. The member stops at this entry, with an error that names the version.
        if entry.kind == .versions, let risen = try? entry.versions(),
            risen.machine > newestVersion
        {
            throw RaftError(.unsupportedMachineVersion, "\(risen)")
        }
        guard entry.kind == .commands, let records = try? CommandRecord.all(in: entry) else {
            return nil
        }
        var lossy: CommandPosition?
        for (offset, record) in zip(UInt32(0)..., records) {
            guard let bytes = record.command ?? Self.largeCommand(record, &unfinished) else {
                continue
            }
            let position: CommandPosition = CommandPosition(index: entry.index, offset: offset)
            do throws(DecodingFailure) {
                if try !decode(bytes) { lossy = lossy ?? position }
            } catch {
                throw RaftError(
                    .undecodableEntry,
                    "this program cannot decode command \(position) in its log (\(error)), so it could not rebuild "
                        + "its state. No data was changed. Start the program that wrote the command. To change a "
                        + "command, add a new case in a new machine version, and keep the old case until every "
                        + "member has taken two snapshots after its last use")
            }
        }
        return lossy
    }

    /// Collects the parts of a large command, and returns the command at its end record.
    private static func largeCommand(
        _ record: CommandRecord, _ unfinished: inout UnfinishedCommands
    ) -> ByteReader? {
        if let part = record.part { unfinished.add(part, of: record.stream, at: .zero) }
        guard let end = record.end, let bytes = unfinished.take(end.command, of: record.stream)
        else { return nil }
        let head: CommandHead = CommandHead(end, of: record.stream, awaiting: nil)
        return CommandRecord(head, payload: ByteReader(bytes)).command
    }
}
