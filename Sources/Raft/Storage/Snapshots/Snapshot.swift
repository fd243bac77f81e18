// SPDX-License-Identifier: Apache-2.0

/// A snapshot on disk, which replaces the log up to an entry.
///
/// The file's bytes depend only on the group and its log, so all members write the same file for the same index.
/// Little endian:
///
/// | offset | bytes | |
/// | --- | --- | --- |
/// | 0 | 8 | `RaftSnap` |
/// | 8 | 4 | format version, 2 |
/// | 12 | 24 | cluster 16, group 8 |
/// | 36 | … | the ``Origin`` of what follows |
/// | … | … | sessions and state machine |
/// | end − 12 | 8 | number of preceding bytes |
/// | end − 4 | 4 | CRC32C of all preceding bytes |
///
/// A member with value files stores a ``Manifest`` that stands for these bytes.
package struct Snapshot: Hashable, Sendable {
    /// The last entry that the snapshot covers.
    package let last: LogEnd
    /// The length of the file.
    package let byteCount: Int
    /// The checksum that is stored at the end of the file.
    package let checksum: UInt32
    /// The size of the manifest, if this member stores the snapshot as one that refers to value files. The size is
    /// ignored by `==`, and is not sent to peers.
    package var manifestBytes: Int?
    /// True if the older snapshots were deleted when this one was finished. It is ignored by `==`, and not sent to
    /// peers.
    var isKeptAlone: Bool = false

    package init(last: LogEnd, byteCount: Int, checksum: UInt32) {
        self.last = last
        self.byteCount = byteCount
        self.checksum = checksum
    }

    package static func == (a: Snapshot, b: Snapshot) -> Bool {
        (a.last, a.byteCount, a.checksum) == (b.last, b.byteCount, b.checksum)
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(checksum) }

    static let magic: UInt64 = 0x7061_6E53_7466_6152
    static let version: UInt32 = 2
    /// The size of the file's trailer: the length and the checksum that follow the state.
    static let trailerLength = 12

    /// Encodes the header of a snapshot file.
    static func head(_ origin: Origin, of identity: Identity) -> [UInt8] {
        var writer = ByteWriter()
        writer.write(magic)
        writer.write(version)
        writer.write(identity.cluster.high)
        writer.write(identity.cluster.low)
        writer.write(identity.group.rawValue)
        origin.write(to: &writer)
        return writer.bytes
    }
}

extension Snapshot {
    func write(to writer: inout ByteWriter) {
        last.write(to: &writer)
        writer.write(UInt64(byteCount))
        writer.write(checksum)
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            last: try LogEnd(from: &reader), byteCount: try Self.length(from: &reader),
            checksum: try reader.read())
    }

    /// Reads a file length, and rejects an impossibly large one.
    static func length(from reader: inout ByteReader) throws(DecodingFailure) -> Int {
        let length = try reader.read(UInt64.self)
        guard length < 1 << 48 else {
            throw DecodingFailure("the length of a file, not \(length)", at: reader.position - 8)
        }
        return Int(length)
    }
}

/// The header of a snapshot file: the format version, the cluster, the group and the snapshot metadata.
struct SnapshotHead {
    let version: UInt32
    private(set) var cluster = ClusterID(high: 0, low: 0)
    private(set) var group = GroupID.first
    private(set) var origin = Origin(members: [])

    /// Decodes a header. For another format version it reads only the version number, so call ``check(_:)`` next.
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        guard try reader.read(UInt64.self) == Snapshot.magic else {
            throw DecodingFailure("the magic number of a snapshot", at: 0)
        }
        version = try reader.read()
        guard version == Snapshot.version else { return }
        cluster = ClusterID(high: try reader.read(), low: try reader.read())
        group = GroupID(try reader.read())
        origin = try Origin(from: &reader)
    }

    /// Throws if the file is a manifest, or has a format version that this release cannot read.
    /// - Parameter path: The name to use in error messages.
    func check(_ path: String) throws(RaftError) {
        guard version != Manifest.version else {
            throw RaftError(
                .invalidConfiguration,
                "\(path) is a manifest, which lacks the values in its member's other files. Take a "
                    + "backup from a running member instead")
        }
        guard version == Snapshot.version else {
            throw .unknownFormat(path, version, known: Snapshot.version)
        }
    }

    /// Throws if this release cannot read the file, or the file belongs to another cluster or group.
    func check(_ path: String, of identity: Identity) throws(RaftError) {
        try check(path)
        guard cluster == identity.cluster, group == identity.group else {
            throw RaftError(
                .foreignCluster,
                "\(path) is a snapshot of cluster \(cluster), not of cluster \(identity.cluster). "
                    + "Remove it, or put this member's own file back")
        }
    }
}

/// An open snapshot file whose checksum and group have been verified.
package struct SavedState: Sendable {
    package let snapshot: Snapshot
    package let origin: Origin
    let cluster: ClusterID
    /// The sessions and the state machine, still on disk.
    package let body: StoredState

    /// Set if the file is a manifest: the state with value addresses instead of values, and the value files it names.
    private(set) var local: (body: StoredState, files: [Manifest.File])?

    /// The error of a failed read from the file, if there was one.
    var failure: RaftError? { body.failure ?? local?.body.failure }

    /// Decodes the header of a snapshot file whose checksum has been verified.
    /// - Parameter path: The name to use in error messages.
    /// - Throws: `.logDamaged` if the header is invalid, `.foreignCluster` if the file is another group's,
    ///   `.invalidConfiguration` if another version wrote it.
    init(
        _ file: StoredFile, _ pages: PageChecksums, at path: String, of identity: Identity
    ) throws(RaftError) {
        cluster = identity.cluster
        let end = pages.count + 4 - Snapshot.trailerLength
        let start: Int
        (origin, start) = try Self.head(of: file, end, at: path, of: identity)
        body = StoredState(file, start..<end)
        snapshot = Snapshot(last: origin.last, byteCount: pages.count + 4, checksum: pages.whole)
    }

    /// Decodes the header of a manifest, and checks its value files.
    init(_ manifest: Manifest, at path: String, of identity: Identity) throws(RaftError) {
        cluster = identity.cluster
        let localFile: StoredFile = StoredFile(manifest, .local)
        let localEnd: Int = manifest.byteCount(of: .local) - Snapshot.trailerLength
        let start: Int
        (origin, start) = try Self.head(of: localFile, localEnd, at: path, of: identity)
        let size: Int = manifest.byteCount(of: .content)
        body = StoredState(StoredFile(manifest, .content), start..<size - Snapshot.trailerLength)
        local = (StoredState(localFile, start..<localEnd), try manifest.checkFiles())
        var snapshot = Snapshot(last: origin.last, byteCount: size, checksum: manifest.checksum)
        snapshot.manifestBytes = manifest.fileBytes
        self.snapshot = snapshot
    }

    private static func head(
        of file: StoredFile, _ end: Int, at path: String, of identity: Identity
    ) throws(RaftError) -> (origin: Origin, length: Int) {
        guard let beginning = file.read(0..<min(end, Self.mostHeadBytes)) else {
            throw file.failure ?? .damage(path, at: 0, "it cannot be read")
        }
        var reader = ByteReader(beginning)
        let head: SnapshotHead
        do throws(DecodingFailure) { head = try SnapshotHead(from: &reader) } catch {
            throw .damage(path, at: error.offset, "expected \(error.expected)")
        }
        try head.check(path, of: identity)
        return (head.origin, reader.position)
    }

    private static let mostHeadBytes = 1 << 20
}

/// A state machine that was restored from a snapshot, and has yet to be handed to the code that runs it.
///
/// The type is erased, because the storage code is not generic over the state machine.
package protocol RestoredState: AnyObject, Sendable {
    /// The cluster time at which the state machine next needs to be woken.
    var deadline: ClusterTime? { get }
    /// The commands that were not executed because they crash members, and whose skip decisions come after the snapshot
    /// in the log. See ``ReplicatedMetadata/skipped``.
    var skipped: [CommandPosition] { get }
}

/// Restores a state machine and its client sessions from a snapshot.
package struct Restoration: Sendable {
    package typealias Build =
        @Sendable (consuming SavedState) throws(RaftError) -> any RestoredState

    /// Rewrites the machine's commands when a legacy log is migrated.
    let migrateCommand: CommandMigration
    /// The member's value files. If nil, the snapshot loader opens the value directory itself.
    let values: ValueDirectory?
    /// Checks the commands in the log before the member starts; nil if they are not checked.
    var commandAudit: CommandAudit?
    private let build: Build

    package init(
        migrateCommand: @escaping CommandMigration = { $0 }, values: ValueDirectory? = nil,
        _ build: @escaping Build
    ) {
        self.migrateCommand = migrateCommand
        self.values = values
        self.build = build
    }

    func callAsFunction(_ saved: consuming SavedState) throws(RaftError) -> any RestoredState {
        try build(saved)
    }
}
