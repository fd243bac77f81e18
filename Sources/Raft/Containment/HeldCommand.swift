// SPDX-License-Identifier: Apache-2.0

/// A command that is in a halted member's log, but that the member has not applied. It may be uncommitted.
public struct HeldCommand: Sendable {
    /// The command's position.
    public let position: CommandPosition
    /// The encoded command.
    public let bytes: ByteReader
    /// Whether this is the command that keeps crashing the member.
    public let isCulprit: Bool

    /// Returns the commands of an entry that a halted member has not applied, and marks the one that crashes it.
    static func all(in entry: LogEntry, culprit: CommandPosition) -> [HeldCommand] {
        ((try? CommandRecord.all(in: entry)) ?? []).enumerated().compactMap { offset, record in
            let position: CommandPosition = CommandPosition(
                index: entry.index, offset: UInt32(offset))
            return record.command.map {
                HeldCommand(position: position, bytes: $0, isCulprit: position == culprit)
            }
        }
    }
}

/// The progress of a member that is halted at a crashing command in passing its unapplied log entries to the
/// application, which observes their commands as ``HeldCommand``s.
struct HeldLogScan: Sendable {
    let culprit: CommandPosition
    var next: LogIndex
    /// True while the next unapplied entries are being read from disk.
    var isReading: Bool = false
}
