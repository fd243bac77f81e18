// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// Produces an RDB file from a snapshot file, or from one for each group, in bounded memory and without I/O.
///
/// It reads the snapshot twice. The first pass finds the file's length and the RDB version that the data needs, and fails before
/// any byte is sent if the snapshot is damaged or does not fit the format. The second pass produces the bytes.
package final class RDBExport {
    /// The servers that must be able to load the file.
    package enum Format: String, Sendable {
        case redis, valkey
        /// Both. The export fails if the data needs an encoding that only one of them has.
        case portable
    }

    /// What the caller has to do next.
    package enum Step: Equatable {
        /// Read this range of the snapshot, and pass it to ``RDBExport/receive(_:)``. An empty range is only a pause.
        case read(Range<Int>)
        /// The file will have this length.
        case announce(byteCount: Int)
        /// These are the next bytes of the file.
        case send([UInt8])
        case done
    }

    /// The position of the snapshot that ``Step/read(_:)`` refers to.
    package private(set) var currentSnapshot: Int = 0

    private let format: Format
    private let snapshotCount: Int
    /// nil once all bytes are in `output`.
    private var transcoder: SnapshotTranscoder?
    private var output: RDBOutput
    /// The bytes that the first pass has counted; nil once the length has been announced.
    private var measuredBytes: Int?
    private let partBytes: Int

    /// The version of Redis 5 and 6, whose files every current server and tool reads.
    private static let oldestVersion: Int = 9

    /// - Parameters:
    ///   - snapshotCount: The number of snapshots. Functions are taken from the first only.
    ///   - partBytes: How much is read, converted or sent at a time.
    package init(ofSnapshotIn format: Format, snapshotCount: Int = 1, partBytes: Int = 64 << 10) {
        self.snapshotCount = snapshotCount
        self.format = format
        self.partBytes = partBytes
        transcoder = SnapshotTranscoder(.keysAndFunctions, partBytes: partBytes)
        output = RDBOutput(format == .valkey ? .valkey : .redis)
        output.beginFile(version: Self.oldestVersion)
        measuredBytes = 0
    }

    /// Exports only the function libraries. This needs no snapshot.
    package init(functionsOf store: borrowing KVStore) {
        format = .portable
        snapshotCount = 0
        partBytes = 64 << 10
        output = RDBOutput(.redis)
        output.beginFile(version: 10)
        for library in store.scripting.libraries.all { output.write(library: library.text) }
        output.endFile()
        measuredBytes = output.count + 8
    }

    /// Converts at most one part of the snapshot.
    package func next() throws(KVError) -> Step {
        if measuredBytes != nil { return try measure() }
        if output.count == 0, transcoder != nil {
            guard let wanted = try proceed() else {
                transcoder = nil
                return try next()
            }
            return .read(wanted)
        }
        return output.count > 0 ? .send(output.take(atMost: partBytes)) : .done
    }

    /// Takes the bytes of the last ``Step/read(_:)``. They are fewer than requested only at the end of the snapshot.
    package func receive(_ bytes: [UInt8]) {
        transcoder?.receive(bytes)
    }

    /// - Returns: The range to read next, or nil once the file has been ended.
    private func proceed() throws(KVError) -> Range<Int>? {
        if let wanted = try transcoder?.proceed(to: &output) { return wanted }
        guard currentSnapshot + 1 < snapshotCount else {
            output.endFile()
            return nil
        }
        currentSnapshot += 1
        transcoder = SnapshotTranscoder(.keys, partBytes: partBytes)
        return try proceed()
    }

    private func measure() throws(KVError) -> Step {
        if transcoder != nil {
            let wanted: Range<Int>? = try proceed()
            let version: Int = output.version
            guard format != .portable || version <= RDBOutput.newestSharedVersion else {
                throw KVError(
                    "NOFORMAT the data has field TTLs or stream state that Redis and Valkey store differently; choose a format"
                )
            }
            measuredBytes? += output.discard()
            if let wanted { return .read(wanted) }
            currentSnapshot = 0
            transcoder = SnapshotTranscoder(.keysAndFunctions, partBytes: partBytes)
            output = RDBOutput(output.dialect)
            output.beginFile(version: version)
        }
        return .announce(byteCount: measuredBytes.take() ?? 0)
    }
}
