// SPDX-License-Identifier: Apache-2.0

/// The commands of one log entry that the state machine executed, with their outputs.
///
/// Both stay serialized, so that their size is known and consumers decode them off the event loop.
struct RecordedEntry: Sendable {
    struct Record: Sendable {
        /// The command's offset within the entry.
        let offset: UInt32
        /// The command's range in `entryBytes`.
        let command: Range<Int>
        /// The command's bytes, if it was split over several log entries and so is not in `entryBytes`.
        let large: ByteReader?
        /// The output's range in `outputBytes`.
        let output: Range<Int>
        /// Why the output could not be encoded, if so.
        let outputFailure: EncodingFailure?
    }

    let index: LogIndex
    let term: Term
    let time: ClusterTime
    private let commandCount: UInt32
    /// The executed commands, in log order.
    private(set) var records: [Record] = []
    private var entryBytes: [UInt8]
    private var outputBytes: [UInt8] = []
    /// The total size of the commands that arrived in parts.
    private var largeBytes: Int = 0

    init(_ entry: LogEntry) {
        index = entry.index
        term = entry.term
        time = entry.time
        commandCount = entry.commandCount
        entryBytes = entry.bytes
    }

    /// Adds an executed command.
    /// - Parameter remaining: The number of commands that follow it in the entry.
    mutating func add(
        _ command: CommandHead, large: ByteReader?, remaining: UInt32, output: ByteWriter
    ) {
        largeBytes += large?.remaining ?? 0
        let start = outputBytes.count
        outputBytes += output.bytes
        records.append(
            Record(
                offset: commandCount - remaining - 1, command: command.payload, large: large,
                output: start..<outputBytes.count, outputFailure: output.failure))
    }

    /// Frees the commands and outputs.
    mutating func release() { (records, entryBytes, outputBytes, largeBytes) = ([], [], [], 0) }

    /// The approximate memory that this value retains.
    var byteCount: Int {
        entryBytes.count + outputBytes.count + records.count * MemoryLayout<Record>.stride
            + largeBytes + Self.overhead
    }

    /// The approximate memory of a recorded entry's struct and of the headers of its three arrays, in bytes.
    private static let overhead = 192

    /// The position of the last executed command.
    var lastPosition: CommandPosition {
        CommandPosition(index: index, offset: records.last?.offset ?? 0)
    }

    func position(of record: Record) -> CommandPosition {
        CommandPosition(index: index, offset: record.offset)
    }

    func command(of record: Record) -> ByteReader {
        record.large ?? ByteReader(entryBytes, in: record.command)
    }

    func output(of record: Record) -> ByteReader { ByteReader(outputBytes, in: record.output) }
}
