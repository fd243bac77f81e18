// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// A step of a transaction across groups in a committed entry. The store may have refused it.
struct LoggedStep {
    enum Kind: CaseIterable { case prepare, decide, commit, abort, finish }

    let kind: Kind
    let id: TransactionID
    /// Empty unless the step is a `prepare` or a `decide`.
    let keys: [DatabaseKey]
    /// The command as it stands in the log, with its route.
    let command: KVCommand

    static func all(in entry: LogEntry) -> [LoggedStep] {
        guard entry.kind == .commands, let records = try? CommandRecord.all(in: entry) else {
            return []
        }
        return records.compactMap(\.command).compactMap { try? LoggedStep($0) }
    }

    init?(_ bytes: ByteReader) throws(DecodingFailure) {
        var reader: ByteReader = bytes
        command = try KVCommand(from: &reader)
        reader = bytes
        if command.id.name == "kv.slot" {
            // The envelope's number, its header, and the length of its contents.
            _ = try (reader.read(UInt16.self), reader.readCounted(), reader.read(UInt32.self))
        }
        guard try reader.read(UInt16.self) == TransactionStep.number else { return nil }
        var argument: ByteReader = ByteReader(try reader.readCounted())
        let step: (Kind, TransactionID, [DatabaseKey])? =
            switch try TransactionStep(from: &argument) {
            case .prepare(let step): (.prepare, step.id, step.part.keys)
            case .decide(let step): (.decide, step.id, step.part.keys)
            case .commit(let step): (.commit, step.marker.id, [])
            case .abort(let id, _): (.abort, id, [])
            case .finish(let id, _): (.finish, id, [])
            case .lock: nil
            }
        guard let step else { return nil }
        (kind, id, keys) = step
    }
}

extension TransactionID {
    /// A short name for traces and failures.
    var label: String { "transaction " + String(nonce & 0xFFFF_FFFF, radix: 16) }
}
