// SPDX-License-Identifier: Apache-2.0

import BlobStore
import RaftSimulation
import Testing

@testable import Raft

/// Bytes that differ for each id and generation.
func sampleBlob(_ id: UInt64, generation: Int = 0, count: Int = 100) -> [UInt8] {
    (0..<count).map { UInt8(truncatingIfNeeded: $0 * (Int(id) + 1) + 31 * generation + Int(id)) }
}

/// A blob store with tiny value files on a simulated disk. All disk work runs on the test's thread.
final class BlobRig {
    static let identity = Identity(cluster: ClusterID(high: 1, low: 2), member: .highest)

    let disk: StorageDisk
    let directory: ValueDirectory
    var snapshots: SnapshotStore
    var applier: Applier<BlobStore>
    private var now = MonotonicTime.zero

    var fileNames: [String] { (try? disk.list(ValueDirectory.name))?.sorted() ?? [] }

    init(on disk: StorageDisk = StorageDisk(), hasBudget: Bool = true) {
        var options = ValueOptions(MemoryBudget(bytes: 1 << 20, cacheBytes: 0))
        (options.fileBytes, options.chunkBytes, options.bufferBytes) = (300...300, 200, 1000)
        options.compactionBytesPerSecond = 400
        self.disk = disk
        directory = ValueDirectory(disk, options: hasBudget ? options : nil)
        snapshots = SnapshotStore(fileSystem: disk, identity: Self.identity, values: directory)
        applier = Applier((), steps: 2, values: directory)
    }

    @discardableResult
    func apply(_ command: BlobStore.Command) throws -> BlobStore.Output {
        let output = applier.machine.apply(
            command, ApplyContext(index: .zero, term: .zero, now: .zero))
        try applier.settleValues()
        return output
    }

    func put(_ ids: some Sequence<UInt64>, generation: Int = 0) throws {
        for id in ids { try apply(.put(id, sampleBlob(id, generation: generation))) }
    }

    func holds(_ ids: some Sequence<UInt64>, generation: Int = 0) throws -> Bool {
        try ids.allSatisfy { try apply(.get($0)) == .found(sampleBlob($0, generation: generation)) }
    }

    /// Lets time pass, in which compaction copies as much as it may.
    func wait(_ time: Interval) throws {
        now = now + time
        _ = applier.values?.reclaimSpace(isShort: false, logBytes: 0, at: now)
        try applier.settleValues()
    }

    /// - Parameter meanwhile: Called after each part.
    @discardableResult
    func takeSnapshot(at index: UInt64, meanwhile: () throws -> Void = {}) throws -> Snapshot {
        let origin = Origin(
            last: LogEnd(term: Term(1), index: LogIndex(index)), time: .zero,
            members: [Peer(id: .highest, address: "one")], versions: Versions())
        var need = SnapshotNeed.begin
        while need != .nothing {
            let captured = applier.capture(need) { _ in true }
            let part = try #require(captured)
            try #require(part.progress != .overrun)
            if let marks = part.marks {
                if part.isFirst { try snapshots.beginManifest(origin) }
                try snapshots.append(part.bytes(), marks: marks)
            } else {
                if part.isFirst { try snapshots.begin(origin) }
                try snapshots.append(part.bytes())
            }
            need = part.progress == .done ? .nothing : .part
            try meanwhile()
            try applier.settleValues()
        }
        let finished = try snapshots.finish()
        return try #require(finished).0
    }

    /// Loads the newest intact snapshot, as a start does.
    @discardableResult
    func load() throws -> SnapshotLoader {
        let loader = try SnapshotLoader(
            in: disk, of: Self.identity, lastTrusted: nil,
            Applier<BlobStore>.restoration((), steps: 2, values: directory))
        if let restored = try loader.newest?.restored.get() as? Restored<BlobStore> {
            applier = restored.take()
        }
        return loader
    }

    /// The bytes of a snapshot that another member would be sent.
    func content(of snapshot: Snapshot) throws -> [UInt8] {
        try snapshots.read(snapshot, from: 0, count: snapshot.byteCount)
    }
}
