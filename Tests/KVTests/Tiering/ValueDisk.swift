// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import Testing

@testable import KVStateMachine
@testable import Raft

/// A simulated disk with value files and snapshots, whose jobs run when the test says so.
final class ValueDisk {
    let disk: SimulatedDisk
    let directory: ValueDirectory
    private(set) var service: ValueService
    var snapshots: SnapshotStore
    /// Called after each round of jobs.
    var afterJobs: (() -> Void)?
    private var now = MonotonicTime.zero
    static let identity = Identity(cluster: ClusterID(high: 1, low: 2), member: .highest)

    var files: ValueFiles { service.files }
    var statistics: ValueStatistics { files.statistics }
    var fileNames: [String] { (try? disk.list(ValueDirectory.name)) ?? [] }
    var fileBytes: Int {
        fileNames.reduce(0) { $0 + (disk.visibleImage("values/\($1)")?.count ?? 0) }
    }

    init(cacheBytes: Int = 0, on disk: SimulatedDisk = SimulatedDisk()) {
        var options = ValueOptions(MemoryBudget(bytes: 1 << 30, cacheBytes: cacheBytes))
        (options.fileBytes, options.chunkBytes) = (16 << 10...64 << 10, 8 << 10)
        options.bufferBytes = 64 << 10
        self.disk = disk
        directory = ValueDirectory(disk, options: options)
        service = ValueService(directory, options)
        snapshots = SnapshotStore(fileSystem: disk, identity: Self.identity, values: directory)
    }

    /// - Returns: Whether there was anything to do.
    @discardableResult
    func runJobs() -> Bool {
        let work = service.takeWork(at: now)
        for job in work.jobs { service.finish(job.run(), at: now) }
        afterJobs?()
        return work.hasMore || !work.jobs.isEmpty
    }

    /// Lets two seconds pass, after which a compaction may start.
    /// - Returns: Whether the member would take a snapshot.
    @discardableResult
    func wait(logBytes: Int = 0) -> Bool {
        now = now + .seconds(2)
        return service.reclaimSpace(isShort: false, logBytes: logBytes, at: now)
    }

    /// Loads the newest intact snapshot, as a start does.
    func load(into bench: StoreBench, isTiered: Bool = true) throws {
        let restoration = Applier<KVStore>.restoration((), values: isTiered ? directory : nil)
        // There is no member that could repair single values.
        directory.damage.isEnabled = false
        let loader = try SnapshotLoader(in: disk, of: Self.identity, lastTrusted: nil, restoration)
        guard let newest = loader.newest else { throw try #require(loader.damage.first).error }
        var applier = try #require(try newest.restored.get() as? Restored<KVStore>).take()
        swap(&applier.machine, &bench.store)
        if let values = applier.values { service = values }
        bench.disk = isTiered ? self : nil
        (bench.index, bench.now) = (bench.store.index.rawValue, bench.store.now)
    }

    /// The bytes of a snapshot that another member would be sent.
    func content(of snapshot: Snapshot) throws -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < snapshot.byteCount {
            bytes += try snapshots.read(snapshot, from: bytes.count, count: 10_007)
        }
        return bytes
    }
}

extension StoreBench {
    /// Does what a member does between entries, until nothing is left. Without a cache, every value is cold afterwards.
    func settle() {
        while store.hasLeftovers { _ = store.proceed(1000) }
        while store.maintain(256) || disk?.runJobs() == true {}
    }

    /// Runs a compaction if one is due.
    func compact() {
        disk?.wait()
        settle()
        while disk?.files.isCompacting == true, disk?.files.hasFailed == false {
            disk?.wait()
            settle()
        }
    }

    /// Writes a snapshot: a manifest if the store has value files.
    /// - Parameter meanwhile: Called between its parts.
    @discardableResult
    func takeSnapshot(
        to target: ValueDisk, steps: Int = 16, versions: Versions = Versions(),
        meanwhile: () throws -> Void = {}
    )
        throws -> Snapshot
    {
        let origin = Origin(
            last: LogEnd(term: Term(1), index: LogIndex(index)), time: store.clusterTime,
            members: [Peer(id: .highest, address: "one")], versions: versions)
        try disk == nil ? target.snapshots.begin(origin) : target.snapshots.beginManifest(origin)
        var writer = ByteWriter()
        SessionTable().write(to: &writer)
        _ = store.beginCapture()
        disk?.service.beginSnapshot(isIncremental: true)
        var progress = CaptureProgress.more
        while progress == .more {
            progress = store.writeCapture(steps, to: &writer)
            if let marks = disk?.files.manifest?.takeMarks() {
                try target.snapshots.append(writer.bytes, marks: marks)
            } else {
                try target.snapshots.append(writer.bytes)
            }
            writer = ByteWriter()
            if progress == .more { try meanwhile() }
        }
        store.endCapture()
        disk?.service.endManifest()
        disk?.files.manifest = nil
        settle()
        return try #require(try target.snapshots.finish()).0
    }

    /// Answers a read as the gateway does, and waits for its values between attempts.
    func read(_ words: [[UInt8]]) throws -> KVReply { try read(try KVCommand(words)) }

    func read(_ command: KVCommand) throws -> KVReply {
        var lease: ValueLease?
        for _ in 0..<1000 {
            let reply: KVReply? = command.withCall(at: now) { call in
                ColdReads.answer(
                    call.command, call.arguments.buffer, in: store, at: now, lease: &lease
                )
                .map(finish)
            }
            if let reply { return reply }
            settle()
        }
        throw KVError("the read made no progress")
    }

    private func copyUnlessLarge(_ answer: KVAnswer) -> KVAnswer {
        if case .elements(let elements) = answer, elements.mayBeCold { return answer }
        return .reply(KVReply(answer))
    }

    private func finish(_ answer: KVAnswer) -> KVReply {
        if case .reply(let reply) = answer { return reply }
        if case .later(let rest) = answer {
            var (items, bytes): ([KVReply], [UInt8]) = ([], [])
            while true {
                var steps = store.sliceLength(atMost: 32)
                guard rest.isReady(for: steps, in: store) || store.hasFailed else {
                    disk?.runJobs()
                    continue
                }
                switch rest.proceed(&steps, in: store).map(finish) {
                case .array(let more)?: return .array(items + more)
                case .bytes(let more)?: return .bytes(bytes + more)
                case let reply?: return reply
                case nil: break
                }
                switch store.isTiered ? rest.takePrefix() : nil {
                // Copies come first: waiting for a collection evicts the values that other items point into.
                case .items(let more): items += more.map(copyUnlessLarge).map(finish)
                case .nested(let count, let more):
                    if count != nil { items.append(.array([])) }
                    guard case .array(let first) = items.popLast() else { return .null }
                    items.append(.array(first + more.map(KVReply.init)))
                case .bytes(let more): bytes += more
                case nil: break
                }
            }
        }
        let builder = ReplyBuilder(.answer(answer), .current)
        while true {
            var steps = 8
            while !builder.isReady(for: steps, in: store.databases.first), !store.hasFailed {
                disk?.runJobs()
            }
            if let reply = builder.proceed(&steps) { return reply }
        }
    }
}
