// SPDX-License-Identifier: Apache-2.0

/// A state on disk that stands for the log up to an entry.
///
/// A file whose bytes are a function of the group and of the log alone, so that members that wrote one at the same
/// index have the same. Little endian:
///
/// | offset | bytes | |
/// | --- | --- | --- |
/// | 0 | 8 | `RaftSnap` |
/// | 8 | 4 | format version, 2 |
/// | 12 | 24 | cluster 16, group 8 |
/// | 36 | … | the ``Origin`` of what follows |
/// | … | … | sessions and state machine |
/// | end − 12 | 8 | how many bytes come before |
/// | end − 4 | 4 | CRC32C of all before |
///
/// A member with value files stores a ``Manifest`` that stands for these bytes.
package struct Snapshot: Hashable, Sendable {
    /// The last entry that it stands for.
    package let last: LogEnd
    /// The length of the file.
    package let byteCount: Int
    /// That at the end of the file.
    package let checksum: UInt32
    /// The size of the manifest, if this member stores the snapshot as one. It is neither compared nor sent.
    package var manifestBytes: Int?
    /// True if the older snapshots were deleted when this one was finished. It is neither compared nor sent.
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
    /// What stands behind the state.
    static let trailerLength = 12

    /// What a snapshot's file begins with.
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

    /// Reads a number of bytes that a file can have.
    static func length(from reader: inout ByteReader) throws(DecodingFailure) -> Int {
        let length = try reader.read(UInt64.self)
        guard length < 1 << 48 else {
            throw DecodingFailure("the length of a file, not \(length)", at: reader.position - 8)
        }
        return Int(length)
    }
}

/// What a snapshot's file begins with: whose state it holds, and where that stands.
struct SnapshotHead {
    let version: UInt32
    private(set) var cluster = ClusterID(high: 0, low: 0)
    private(set) var group = GroupID.first
    private(set) var origin = Origin(members: [])

    /// Reads it. Of another version than this program's nothing is known but its number: see ``check(_:)``.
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

    /// Tells what this program can't read.
    /// - Parameter path: For messages to people.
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

    /// Tells what this program can't read, or another group has written.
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

    /// If the file is a manifest, the local view of the same bytes, and the value files that it names.
    private(set) var local: (body: StoredState, files: [Manifest.File])?

    /// Why some of it could not be read.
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

    /// The same for a manifest, whose value files are checked too.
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

/// A state machine built from a snapshot, on its way to whoever will run it.
///
/// Opaque here, as what concerns files is not generic.
package protocol RestoredState: AnyObject, Sendable {
    /// When the machine wants to be woken.
    var deadline: ClusterTime? { get }
    /// See ``ReplicatedMetadata/skipped``.
    var skipped: [CommandPosition] { get }
}

/// Builds a state machine and its sessions.
package struct Restoration: Sendable {
    package typealias Build =
        @Sendable (consuming SavedState) throws(RaftError) -> any RestoredState

    /// Rewrites the machine's commands when a legacy log is migrated.
    let migrateCommand: CommandMigration
    /// The member's value files; nil if the caller of the restoration has no other use for them.
    let values: ValueDirectory?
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
