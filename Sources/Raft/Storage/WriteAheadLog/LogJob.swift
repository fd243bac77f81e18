// SPDX-License-Identifier: Apache-2.0

/// A unit of work to make durable: the term, the vote and changes to the log.
///
/// Jobs complete in the order in which they were created, so an entry is never durable before its
/// term is.
@_documentation(visibility: internal)
public struct LogJob: Sendable {
    /// The job's sequence number, which completions refer to.
    public let sequence: UInt64
    /// The term and vote after this job.
    public let hardState: HardState
    /// The index from which to discard existing entries before appending ``entries``, if any.
    public let truncateFrom: LogIndex?
    /// The consecutive entries to append.
    public let entries: [LogEntry]
    /// The commit index when the job was created.
    ///
    /// It lets a restarted member apply entries before it hears from any other member.
    public let commit: LogIndex

    /// Creates a job.
    public init(
        sequence: UInt64, hardState: HardState, truncateFrom: LogIndex? = nil,
        entries: [LogEntry] = [], commit: LogIndex
    ) {
        self.sequence = sequence
        self.hardState = hardState
        self.truncateFrom = truncateFrom
        self.entries = entries
        self.commit = commit
    }
}

/// A notification that log jobs have become durable.
@_documentation(visibility: internal)
public struct LogJobsDone: Sendable {
    /// The sequence number of the last durable log job. All earlier jobs are durable too.
    public let through: UInt64
    /// The file positions of some of the entries, for the member's index of its log.
    public let placements: [LogPlacement]

    /// Creates a notification that log jobs have become durable.
    public init(through: UInt64, placements: [LogPlacement]) {
        self.through = through
        self.placements = placements
    }
}

/// A request to read entries from disk that are no longer in memory.
@_documentation(visibility: internal)
public struct LogReadJob: Sendable {
    /// The first index to read.
    public let from: LogIndex
    /// The last index to read.
    public let through: LogIndex
    /// The position at which to start reading, at or before the entry ``from``.
    public let position: LogPosition
    /// The number of bytes of entries after which to stop. At least one entry is read.
    public let maximumBytes: Int

    /// Creates a request to read log entries from disk.
    public init(from: LogIndex, through: LogIndex, position: LogPosition, maximumBytes: Int) {
        self.from = from
        self.through = through
        self.position = position
        self.maximumBytes = maximumBytes
    }
}

/// A position in the log's segment files.
@_documentation(visibility: internal)
public struct LogPosition: Hashable, Comparable, Sendable {
    /// The number of the log segment file.
    public let segment: UInt64
    /// The byte offset in the segment at which a batch of records starts.
    public let offset: Int

    /// Creates a position.
    public init(segment: UInt64, offset: Int) {
        self.segment = segment
        self.offset = offset
    }

    /// Orders positions as they were written.
    public static func < (a: LogPosition, b: LogPosition) -> Bool {
        (a.segment, a.offset) < (b.segment, b.offset)
    }
}

/// The position of a batch of records that starts with a given entry.
@_documentation(visibility: internal)
public struct LogPlacement: Hashable, Sendable {
    /// The first entry of the batch.
    public let index: LogIndex
    /// The position in the segment files at which the batch starts.
    public let position: LogPosition
    /// Whether this batch supersedes previously written entries from ``index`` on.
    public let truncates: Bool

    /// Creates a placement: the file position of the batch that starts with an entry.
    public init(index: LogIndex, position: LogPosition, truncates: Bool) {
        self.index = index
        self.position = position
        self.truncates = truncates
    }
}
