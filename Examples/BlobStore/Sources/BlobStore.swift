// SPDX-License-Identifier: Apache-2.0

// swift-format-ignore-file: AllPublicDeclarationsHaveDocumentation

public import Raft

/// Blobs by id. With a memory budget, every blob is in a value file, and memory holds the index and a cache.
///
/// It is a class so that the completions of loads can change it.
public final class BlobStore: TieredStateMachine {
    public enum Command: Codable, Hashable, Sendable {
        case put(UInt64, [UInt8])
        case get(UInt64)
        case delete(UInt64)
    }

    public enum Output: Codable, Hashable, Sendable {
        case done
        case found([UInt8])
        case missing
    }

    private struct Blob {
        let count: Int
        /// The blob's part of the state hash.
        let hash: UInt64
        /// nil if the blob is only on disk.
        var bytes: [UInt8]?
        /// nil if there are no value files, or the blob is empty.
        var address: ValueAddress?
    }

    /// nil if the node has no memory budget.
    private var files: ValueFiles?
    private var blobs: [UInt64: Blob] = [:]
    private var hash: UInt64 = 0
    private var usage = ValueUsage()
    /// The ids in the order of eviction. Some may have been deleted or evicted already.
    private var evictionQueue: ArraySlice<UInt64> = []
    private var loading: Set<ValueAddress> = []
    private var paused: Command?
    /// The ids that the compaction in progress has yet to visit.
    private var unvisited: [UInt64]?
    /// The blobs that the snapshot in progress has yet to write, the highest id first.
    private var unwritten: [(key: UInt64, value: Blob)] = []

    public init(_: Void) {}

    public init(files: ValueFiles, _: Void) { self.files = files }

    public var stateHash: UInt64? { hash }

    // MARK: Commands

    /// Reads a cold blob on the event loop. A member avoids that by calling `begin` instead.
    public func apply(_ command: Command, _: ApplyContext) -> Output { execute(command) }

    public func begin(_ command: Command, _ context: ApplyContext) -> Output? {
        paused = command
        return proceed(context.steps)
    }

    public func proceed(_: Int) -> Output? {
        guard let command = paused, !waitsForDisk(command) else { return nil }
        paused = nil
        return execute(command)
    }

    public func preload(_ commands: UpcomingCommands, at _: ClusterTime) {
        commands.visitAll { bytes in
            var reader = bytes
            if case .get(let id)? = try? Self.readCommand(from: &reader) { loadIfCold(id) }
            return (files?.loadingBytes ?? 0) < 1 << 20
        }
    }

    private func waitsForDisk(_ command: Command) -> Bool {
        guard let files, !files.hasFailed else { return false }
        return switch command {
        case .put: files.isBackedUp && files.suspendApplying()
        case .get(let id): loadIfCold(id) && files.suspendApplying()
        case .delete: false
        }
    }

    private func execute(_ command: Command) -> Output {
        switch command {
        case .get(let id): return blobs[id].map { .found(contents(of: $0)) } ?? .missing
        case .put(let id, let bytes): put(bytes, as: id, caching: true)
        case .delete(let id): delete(id)
        }
        return .done
    }

    private func put(_ bytes: [UInt8], as id: UInt64, caching: Bool) {
        delete(id)
        let checksum = UInt64(CRC32C.checksum(bytes, in: bytes.indices))
        let hash = (id &* 0x9E37_79B9_7F4A_7C15 ^ checksum) &* 0xBF58_476D_1CE4_E5B9
        let address = bytes.isEmpty ? nil : files?.append(bytes)
        let cached = caching || address == nil ? bytes : nil
        set(id, to: Blob(count: bytes.count, hash: hash, bytes: cached, address: address))
    }

    private func delete(_ id: UInt64) {
        if let address = blobs[id]?.address { files?.release(address) }
        set(id, to: nil)
    }

    /// If the read fails, the member discards the result and rebuilds its state.
    private func contents(of blob: Blob) -> [UInt8] {
        blob.bytes ?? blob.address.flatMap { files?.read($0) } ?? []
    }

    /// Changes the index, and keeps the hash, the figures and the eviction queue up to date.
    private func set(_ id: UInt64, to new: Blob?) {
        for case (let blob?, let sign) in [(blobs[id], -1), (new, 1)] {
            hash ^= blob.hash
            usage.fixedBytes += sign * 128
            usage.cachedBytes += blob.bytes == nil ? 0 : sign * blob.count
            usage.coldBytes += blob.bytes == nil ? sign * blob.count : 0
        }
        if new?.bytes != nil, new?.address != nil { evictionQueue.append(id) }
        blobs[id] = new
    }

    // MARK: Loading, eviction and compaction

    /// - Returns: Whether the blob is cold.
    @discardableResult
    private func loadIfCold(_ id: UInt64) -> Bool {
        guard let blob = blobs[id], blob.bytes == nil else { return false }
        load(id, caching: true)
        return true
    }

    private func load(_ id: UInt64, caching: Bool) {
        guard let files, let address = blobs[id]?.address, loading.insert(address).inserted
        else { return }
        files.load(address) { [self] bytes in
            loading.remove(address)
            // The blob may have been replaced or deleted meanwhile.
            guard let bytes, var blob = blobs[id], blob.address == address else { return }
            if files.needsMove(address) { blob.address = files.move(address, bytes) }
            if caching { blob.bytes = bytes }
            set(id, to: blob)
        }
    }

    public func maintain(_ steps: Int) -> Bool {
        guard let files, !files.hasFailed else { return false }
        files.report(usage)
        for _ in 0..<steps {
            guard usage.cachedBytes > files.allowance || evictionQueue.count > 2 * blobs.count,
                let id = evictionQueue.popFirst()
            else { return compact(files, steps) }
            guard var blob = blobs[id], blob.address != nil else { continue }
            blob.bytes = nil
            set(id, to: blob)
        }
        _ = compact(files, steps)
        return true
    }

    private func compact(_ files: ValueFiles, _ steps: Int) -> Bool {
        guard files.isCompacting else { return false }
        if unvisited == nil { unvisited = blobs.keys.sorted() }
        for _ in 0..<steps where files.mayMove {
            guard let id = unvisited?.popLast() else { break }
            if blobs[id]?.address.map(files.needsMove) == true { load(id, caching: false) }
        }
        guard unvisited?.isEmpty == true else { return files.mayMove }
        if !loading.contains(where: files.needsMove) {
            unvisited = nil
            files.endCompaction()
        }
        return false
    }

    // MARK: Snapshots

    // A snapshot has the id, the length and the bytes of each blob, in the order of the ids.

    public func beginCapture() -> Bool {
        unwritten = blobs.sorted { $0.key > $1.key }
        return true
    }

    public func writeCapture(_ steps: Int, to writer: inout ByteWriter) -> CaptureProgress {
        var left = steps
        while left > 0, let (id, blob) = unwritten.popLast() {
            let start = writer.bytes.count
            write(blob, as: id, files?.manifest, to: &writer)
            left -= 1 + (writer.bytes.count - start) / 1024
        }
        return left > 0 ? .done : .more
    }

    public func endCapture() { unwritten = [] }

    public func capture() -> [UInt8] {
        var writer = ByteWriter()
        for (id, blob) in blobs.sorted(by: { $0.key < $1.key }) {
            write(blob, as: id, nil, to: &writer)
        }
        return writer.bytes
    }

    public static func write(_ capture: [UInt8], to writer: inout ByteWriter) {
        writer.write(raw: capture)
    }

    private func write(
        _ blob: Blob, as id: UInt64, _ manifest: ManifestWriter?, to writer: inout ByteWriter
    ) {
        writer.write(id)
        writer.write(UInt32(blob.count))
        guard let manifest, let address = blob.address else {
            return writer.write(raw: contents(of: blob))
        }
        manifest.reference(address, in: &writer)
        // With the hash at hand, a restart need not read the blob.
        manifest.note(in: &writer) { $0.write(blob.hash) }
    }

    public init(restoring reader: inout ByteReader, _: Void) throws(DecodingFailure) {
        try restore(from: &reader, isManifest: false)
    }

    public init(
        restoring reader: inout ByteReader, isManifest: Bool, files: ValueFiles, _: Void
    ) throws(DecodingFailure) {
        self.files = files
        try restore(from: &reader, isManifest: isManifest)
    }

    private func restore(from reader: inout ByteReader, isManifest: Bool) throws(DecodingFailure) {
        while reader.remaining > 0 {
            let (id, count) = (try reader.read(UInt64.self), Int(try reader.read(UInt32.self)))
            if isManifest, count > 0, let address = try files?.readAddress(from: &reader) {
                set(id, to: Blob(count: count, hash: try reader.read(), address: address))
            } else {
                put(try reader.read(count: count), as: id, caching: false)
            }
        }
    }
}
