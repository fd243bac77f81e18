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

/// How to apply an entry at which a member has died.
package struct Precautions: Sendable {
    /// The offsets of the commands to skip.
    package let skipped: [UInt32]
    /// True if the member has crashed outside the entry's commands. An observer of applied entries may be the cause, so
    /// none sees the entry.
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
