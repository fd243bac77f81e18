// SPDX-License-Identifier: Apache-2.0

/// The decisions to skip a command that are in a member's log and that it has not applied yet.
///
/// A decision comes after its command in the log, so a member has to look ahead for it before it applies the command.
package struct SkipDecisions: Sendable, Equatable {
    struct Decision: Sendable, Equatable {
        /// The index of the entry that holds the decision to skip the command.
        let index: LogIndex
        let command: CommandPosition
    }

    /// The decisions to skip a command, in log order.
    private(set) var all: [Decision] = []

    package init() {}

    mutating func note(_ entry: LogEntry) {
        guard let command = entry.skippedCommand else { return }
        all.append(Decision(index: entry.index, command: command))
    }

    mutating func truncate(from index: LogIndex) { all.removeAll { $0.index >= index } }

    mutating func remove(through index: LogIndex) { all.removeAll { $0.index <= index } }

    /// The offsets of an entry's commands that are skipped by the decisions up to `last`.
    func offsets(in entry: LogIndex, decidedThrough last: LogIndex) -> [UInt32] {
        all.filter { $0.command.index == entry && $0.index <= last }.map(\.command.offset)
    }
}

/// How to apply a log entry that has crashed a member, or that has commands which the group decided to skip.
package struct Precautions: Sendable {
    /// The positions, within the log entry, of the commands that must not be executed.
    package let skipped: [UInt32]
    /// True if the member has crashed while applying this entry, but outside its commands. An observer of applied
    /// entries may have caused that crash, so the entry is hidden from all observers.
    var isUnwatched: Bool = false

    package init(skipping skipped: [UInt32]) { self.skipped = skipped }
}

extension ByteWriter {
    /// Writes an index in 8 bytes and an offset in 4.
    mutating func write(position: CommandPosition) {
        write(position.index.rawValue)
        write(position.offset)
    }
}

extension ByteReader {
    mutating func readPosition() throws(DecodingFailure) -> CommandPosition {
        let start: Int = position
        let index: LogIndex = try LogIndex(from: &self)
        guard index > .zero else { throw DecodingFailure("the index of an entry", at: start) }
        return CommandPosition(index: index, offset: try read())
    }
}
