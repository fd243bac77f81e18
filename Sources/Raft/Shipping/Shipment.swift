// SPDX-License-Identifier: Apache-2.0

/// A request for a member's log entries or snapshot, from a receiver outside the cluster such as a standby or an
/// archive. See <doc:LogShipping>.
public enum ShippingRequest: Sendable, Hashable {
    /// Asks for at most `count` bytes of the encoded stream of applied entries. Pass the ``ShipmentDecoder/index`` and
    /// the ``ShipmentDecoder/offset`` of your decoder as `after` and `offset`.
    case entries(after: LogIndex, offset: Int, count: Int)
    /// The newest usable snapshot at or before an index, or the oldest usable one if there is none.
    ///
    /// A snapshot is usable if the member still has the log that follows it.
    case snapshot(notAfter: LogIndex)
}

/// The answer to a ``ShippingRequest``.
public struct Shipment: Sendable, Hashable {
    /// In an answer with entries, the member's applied index. In an answer with a snapshot, the snapshot's index.
    public let index: LogIndex
    /// In an answer with entries, the requested part of the encoded stream of entries.
    ///
    /// In an answer with a snapshot, it is empty unless the snapshot's index is zero. That snapshot is the initial
    /// state and has no file, so its bytes are here. Read any other snapshot with
    /// ``RaftNode/readSnapshot(at:from:count:completion:)``.
    public let bytes: [UInt8]

    /// Creates a shipment that has arrived over your own connection.
    public init(index: LogIndex, bytes: [UInt8]) { (self.index, self.bytes) = (index, bytes) }
}

/// The reason why a member cannot answer a ``ShippingRequest``.
public enum ShippingError: Error, Sendable, Hashable {
    /// The member has compacted the requested entries. Ask another member, or start over from a snapshot.
    case compacted
    /// The member is starting or stopping, or could not read its files. Try again.
    case unavailable
}

/// What the code that performs a member's I/O, a node or the simulator, must do to answer a ``ShippingRequest``.
package enum ShippingWork: Sendable {
    package typealias Answer = Result<Shipment, ShippingError>

    case done(Answer)
    /// The answer needs a disk read. Run the job on the reader thread, like a read for a backup, and pass its result to
    /// the closure, which returns the answer.
    case read(LogReader.SnapshotJob, @Sendable ([UInt8]?) -> Answer)
}

/// The byte range of the encoded stream of entries that a log-shipping request asks for.
package struct ShipmentRange: Sendable {
    let offset: Int
    let count: Int
    var skipped: [CommandPosition]

    func encode(_ entries: some Sequence<LogEntry>) -> [UInt8] {
        var (bytes, passed): ([UInt8], Int) = ([], offset)
        func add(_ part: [UInt8]) {
            bytes += part.dropFirst(passed).prefix(count - bytes.count)
            passed = max(0, passed - part.count)
        }
        for entry in entries {
            guard bytes.count < count else { break }
            add(
                ShippedEntry(
                    entry, skipped: skipped.filter { $0.index == entry.index }.map(\.offset)
                ).header)
            add(entry.bytes)
        }
        return bytes
    }
}

/// The work of the reader thread for log shipping.
package enum ShippingJob: Sendable {
    case entries(LogReadJob, ShipmentRange)
    /// Reads entries from the segments that are retained for log holds. The result is empty if the entries have been
    /// deleted. Otherwise it is a zero byte followed by the encoded entries.
    case retainedEntries(after: LogIndex, ShipmentRange)
    /// Lists the member's snapshots, including the retained ones. The result starts with the index after which the
    /// member still has every log entry. The snapshot indexes follow, newest first.
    case listSnapshots(base: LogIndex)
    /// Writes a standby's snapshot from the parts of the source cluster's snapshot that are in the log.
    case install(CompletedCopy, Origin, LogMap)

    func run(
        on snapshots: inout SnapshotStore, _ retained: RetainedLog, _ reader: inout ShipmentReader
    ) -> LogReader.Done {
        switch self {
        case .entries(let job, let range):
            let bytes: [UInt8]? = try? reader.encode(range, from: job.from) {
                () throws(RaftError) in
                try WriteAheadLog.read(job, in: snapshots.fileSystem, identity: snapshots.identity)
            }
            return .snapshotLent(bytes)
        case .retainedEntries(let index, let range):
            do throws(RaftError) {
                return .snapshotLent(
                    try retained.stream(after: index, range, &reader).map { [0] + $0 } ?? [])
            } catch {
                return .snapshotLent(nil)
            }
        case .listSnapshots(let base):
            guard let indexes = try? SnapshotStore.indexes(in: snapshots.fileSystem),
                let older = try? RetentionFiles.snapshots(in: snapshots.fileSystem)
            else { return .snapshotLent(nil) }
            var writer: ByteWriter = ByteWriter()
            writer.write(retained.firstIndex(leadingTo: base).rawValue)
            for index in (indexes + older).sorted(by: >) { writer.write(index.rawValue) }
            return .snapshotLent(writer.bytes)
        case .install(let copy, let origin, let map):
            defer { snapshots.abandon() }
            do throws(FileError) {
                return try copy.install(at: origin, map, in: &snapshots)
            } catch {
                return .snapshotFailed(error)
            }
        }
    }
}
