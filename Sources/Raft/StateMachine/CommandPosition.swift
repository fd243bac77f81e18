// SPDX-License-Identifier: Apache-2.0

/// The position of a command in the replicated log. It is the same on every member of a cluster.
///
/// Store a position to resume with ``RaftNode/appliedCommands(after:)``.
public struct CommandPosition: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
    /// The index of the log entry that contains the command.
    public let index: LogIndex
    /// The command's offset within the entry, starting at 0.
    ///
    /// Offsets can have gaps, because deduplicated retries and session operations have one too.
    public let offset: UInt32

    /// Creates a position from a log index and an offset within that entry.
    public init(index: LogIndex, offset: UInt32) {
        self.index = index
        self.offset = offset
    }

    /// Creates the position after all commands of the entry at `index`.
    public init(endOf index: LogIndex) { self.init(index: index, offset: .max) }

    /// The position before the first command of the log.
    public static let start = CommandPosition(endOf: .zero)

    /// Orders positions as their commands are applied.
    public static func < (a: CommandPosition, b: CommandPosition) -> Bool {
        a.index == b.index ? a.offset < b.offset : a.index < b.index
    }

    /// The index and the offset, such as `12.0`, or `12.end` for the end of an entry.
    public var description: String { offset == .max ? "\(index).end" : "\(index).\(offset)" }
}
