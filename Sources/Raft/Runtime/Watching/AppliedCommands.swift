// SPDX-License-Identifier: Apache-2.0

/// A command that the state machine executed, with its output.
public struct ExecutedCommand<Command: Sendable, Output: Sendable>: Sendable {
    /// The command's position in the log. Resume after it with ``RaftNode/appliedCommands(after:)``.
    public let position: CommandPosition
    /// The term in which the command's entry was appended.
    public let term: Term
    /// The cluster time of the command's entry.
    public let time: ClusterTime
    /// The command, decoded from the log.
    public let command: Command
    /// The output that this member's state machine returned.
    public let output: Output

    /// The index of the log entry that contains the command. An entry can contain many commands.
    public var index: LogIndex { position.index }
}

/// The commands that a member executes, in log order, whichever member proposed them.
///
/// ```swift
/// for try await applied in try await node.appliedCommands() {
///     print(applied.index, applied.command, applied.output)
/// }
/// ```
///
/// Each executed command appears exactly once, as an ``ExecutedCommand``. Deduplicated retries and refused commands do not
/// appear. If the member cannot deliver the next command, the sequence throws
/// ``AppliedCommandsError``. It finishes when the task is cancelled, or after the last command when
/// the node stops.
///
/// The node never waits for a consumer. Every iterator starts after ``position`` and is
/// independent of the others. See <doc:ReactingToCommands>.
public struct AppliedCommands<Machine: StateMachine & ~Copyable>: AsyncSequence, Sendable {
    /// A command with its position and output.
    @_documentation(visibility: internal)
    public typealias Element = ExecutedCommand<Machine.Command, Machine.Output>
    /// The error that the sequence throws.
    @_documentation(visibility: internal)
    public typealias Failure = AppliedCommandsError

    /// The log position after which the sequence of commands starts.
    public let position: CommandPosition
    let history: CommandHistory

    /// Creates an iterator that starts after ``position``.
    @_documentation(visibility: internal)
    public func makeAsyncIterator() -> AsyncIterator {
        AsyncIterator(history: history, position: position)
    }

    /// An iterator over applied commands. It retains at most one log entry.
    @_documentation(visibility: internal)
    public struct AsyncIterator: AsyncIteratorProtocol {
        private let history: CommandHistory
        /// The position of the last delivered command, or the start of the sequence.
        private var position: CommandPosition
        /// The log entry whose commands are being delivered. `records` holds its commands after `position`.
        private var entry: RecordedEntry?
        private var records: ArraySlice<RecordedEntry.Record> = []
        private var isFinished = false

        init(history: CommandHistory, position: CommandPosition) {
            self.history = history
            self.position = position
        }

        /// Waits for the next command.
        /// - Returns: The command, or `nil` if the task is cancelled or the node has stopped.
        /// - Throws: ``AppliedCommandsError`` if the next command is unavailable.
        public mutating func next() async throws(AppliedCommandsError) -> Element? {
            guard !isFinished else { return nil }
            // Assume that the sequence ends here, so that it stays finished after an error or a nil result. Only the
            // path that returns a command resets `isFinished`.
            isFinished = true
            if records.isEmpty {
                entry = nil
                guard let next = try await history.entry(after: position) else { return nil }
                entry = next
                records = next.records.drop { [position] in next.position(of: $0) <= position }
            }
            guard !Task.isCancelled, let entry, let record = records.popFirst() else { return nil }
            let element = try decode(record, of: entry)
            position = element.position
            isFinished = false
            return element
        }

        private func decode(
            _ record: RecordedEntry.Record, of entry: RecordedEntry
        ) throws(AppliedCommandsError) -> Element {
            if let failure = record.outputFailure {
                throw AppliedCommandsError(
                    reason: .undecodable(
                        "the command was executed, but its output cannot be encoded: \(failure)"),
                    position: position, availableAfter: entry.position(of: record))
            }
            var (command, output) = (entry.command(of: record), entry.output(of: record))
            do throws(DecodingFailure) {
                return Element(
                    position: entry.position(of: record), term: entry.term, time: entry.time,
                    command: try Machine.readCommand(from: &command),
                    output: try Machine.readOutput(from: &output))
            } catch {
                throw AppliedCommandsError(
                    reason: .undecodable("\(error)"), position: position,
                    availableAfter: entry.position(of: record))
            }
        }
    }
}
