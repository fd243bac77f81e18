// SPDX-License-Identifier: Apache-2.0

/// The manifests whose content is being sent to members or clients. They stay readable even if their files are
/// deleted.
struct OpenManifests: Sendable {
    private struct Open {
        let index: LogIndex
        let manifest: Manifest
        /// Whether this manifest has been read since the member last finished writing a snapshot.
        var isInUse: Bool
        /// Whether a client has read some of this manifest for a backup.
        let hasClient: Bool
    }

    private var open: [Open] = []
    /// The index of a snapshot whose read has failed, so that `closeUnused()` closes its manifest. Its transfer is
    /// over, although read requests that are in flight may open the manifest again.
    private var failed: LogIndex?

    /// The value files that a scrub has been asked to verify, because a snapshot read found damage in them. The set is
    /// cleared when a read reaches the end of a snapshot.
    private var scrubbedFiles: Set<UInt32> = []

    /// Set by a snapshot read that fails on a damaged value which is being repaired. The manifest stays open.
    var awaitsRepair: Bool = false

    private static let maximumCount: Int = 4

    /// Reads a range of the snapshot that a manifest stands for, with values in place of their addresses. It returns
    /// fewer than `count` bytes only at the end of the snapshot.
    /// - Returns: nil if the snapshot is not a manifest.
    /// - Throws: `.logDamaged` or `.inputOutput`.
    mutating func read(
        _ index: LogIndex, from offset: Int, count: Int, isForClient: Bool = false,
        verifiesAll: Bool = true, in fileSystem: any FileSystem, _ values: ValueDirectory
    ) throws(RaftError) -> [UInt8]? {
        let manifest: Manifest
        var hasClient: Bool = isForClient
        if let position = open.firstIndex(where: { $0.index == index }) {
            if open[position].hasClient { hasClient = true }
            manifest = open.remove(at: position).manifest
        } else if let opened = try Manifest(
            RetentionFiles.path(ofSnapshot: index, in: fileSystem), in: fileSystem, values)
        {
            manifest = opened
        } else {
            return nil
        }
        let size: Int = manifest.byteCount(of: .content)
        let range: Range<Int> =
            0..<size ~= offset && count > 0 ? offset..<offset + min(count, size - offset) : 0..<0
        let bytes: Result<[UInt8], RaftError> = Result { () throws(RaftError) in
            try manifest.read(range, of: .content, verifiesAll: verifiesAll)
        }
        if case .failure(let error) = bytes {
            guard let address = manifest.damagedValue, values.damage.isEnabled,
                !values.damage.isObsolete(address, in: index)
            else {
                failed = index
                throw error
            }
            values.damage.report(address, error)
            // Have a scrub verify the whole value file now. Otherwise the snapshot transfer would find each further
            // damaged value in it separately, and wait for a retransmission each time.
            if scrubbedFiles.insert(address.file).inserted {
                values.damage.report(files: [address.file])
            }
            awaitsRepair = true
        } else if range.upperBound == size {
            scrubbedFiles = []
        }
        if open.count == Self.maximumCount { open.removeFirst() }
        open.append(
            Open(
                index: index, manifest: manifest, isInUse: awaitsRepair || range.upperBound < size,
                hasClient: hasClient))
        return try bytes.get()
    }

    /// Closes the open manifest of the snapshot at `index`, unless a client is reading that snapshot for a backup.
    /// - Returns: Whether it was open.
    mutating func close(_ index: LogIndex) -> Bool {
        let count: Int = open.count
        open.removeAll { $0.index == index && !$0.hasClient }
        return open.count < count
    }

    /// Closes the snapshot manifests that have not been read since the last call, were read to their end, or have
    /// failed.
    mutating func closeUnused() {
        let failed: LogIndex? = failed.take()
        open.removeAll { !$0.isInUse || $0.index == failed }
        for position in open.indices { open[position].isInUse = false }
    }
}
