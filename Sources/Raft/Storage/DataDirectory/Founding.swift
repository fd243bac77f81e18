// SPDX-License-Identifier: Apache-2.0

/// The contents of the file `identity`: the member that owns a data directory, and its group's initial state.
///
/// The file is written when the member bootstraps or joins its group, and is checked at every start. It holds two
/// copies, each padded to whole blocks of 4096 bytes. If one is damaged, loading rewrites both. Little endian:
///
/// | offset | bytes | |
/// | --- | --- | --- |
/// | 0 | 8 | `RaftIden` |
/// | 8 | 4 | CRC32C of everything after it |
/// | 12 | 4 | format version, 5 |
/// | 16 | 4 | length of the copy, without padding |
/// | 20 | 32 | cluster 16, group 8, member 8 |
/// | 52 | 1 | established |
/// | 53 | … | the origin: index 8, term 8, time 8, versions 8, configuration index 8, and the ``Configuration`` |
///
/// Format 2, which ``Migration`` converts, is one copy without a length. After the version it has cluster 16, member 8,
/// incarnation 8, established 1, machine version 4, the number of members 4, and for each its id 8 and its address.
package struct Founding: Hashable, Sendable {
    /// The member that owns the directory.
    package let identity: Identity
    /// The snapshot metadata with which the group began.
    package let origin: Origin
    /// True once the bootstrap is complete, because all initial members are known to have agreed.
    package var isEstablished: Bool
    /// True if the identity file has format 2, so the data directory has to be migrated before it is used.
    package var isLegacy = false

    /// Creates the contents of an identity file, without writing it.
    package init(_ identity: Identity, from origin: Origin, isEstablished: Bool = false) {
        self.identity = identity
        self.origin = origin
        self.isEstablished = isEstablished
    }

    static let path = "identity"
    private static let temporaryPath = "identity.tmp"
    private static let magic: UInt64 = 0x6E65_6449_7466_6152
    private static let version: UInt32 = 5
    private static let legacyVersion: UInt32 = 2
    private static let blockLength = 4096
    /// The limit on the identity file's size. It is far more than two copies of a cluster's addresses need.
    private static let maximumLength = 1 << 20

    /// Reads the identity file, and rewrites it if one of its two copies is damaged.
    /// - Parameter tell: Called with a one-sentence description of such damage.
    /// - Returns: Nil if the directory was never used.
    /// - Throws: `.logDamaged` if both copies are damaged, or the file is missing although a log exists;
    ///   `.invalidConfiguration` if it has another format version; `.directoryUnusable`; `.inputOutput`.
    package static func load(from fileSystem: any FileSystem, tell: (String) -> Void = { _ in })
        throws(RaftError) -> Founding?
    {
        guard let bytes = try contents(in: fileSystem) else {
            try requireUnused(fileSystem)
            try requireNoDatabase(fileSystem)
            return nil
        }
        let founding = try decodeAny(bytes)
        if !founding.isLegacy, bytes != founding.encoded() {
            // One intact copy of the identity is enough to start. If the rewrite fails, the next start tries again.
            let isMended = (try? founding.store(in: fileSystem)) != nil
            tell(
                "one of the two copies in \(path) is damaged; "
                    + (isMended ? "the file was rewritten" : "the file could not be rewritten"))
        }
        // If the last run was killed, the file's name may be visible but not yet durable.
        try reporting { () throws(FileError) in try fileSystem.syncDirectory("") }
        return founding
    }

    /// Reads the identity file like ``load(from:tell:)``, but changes nothing, so the directory need not be locked.
    package static func read(from fileSystem: any FileSystem) throws(RaftError) -> Founding? {
        if let bytes = try contents(in: fileSystem) { return try decodeAny(bytes) }
        try requireUnused(fileSystem)
        return nil
    }

    /// Replaces the identity file atomically, and makes it durable.
    /// - Throws: `.inputOutput`. Only ``load(from:tell:)`` can then tell whether the old or the new file is stored.
    package func store(in fileSystem: any FileSystem) throws(RaftError) {
        let bytes = encoded()
        try reporting { () throws(FileError) in
            let file = try fileSystem.replace(Self.temporaryPath)
            defer { fileSystem.close(file) }
            try fileSystem.write(file, at: 0, bytes)
            try fileSystem.sync(file)
            try fileSystem.rename(Self.temporaryPath, to: Self.path)
            try fileSystem.syncDirectory("")
        }
    }

    /// The bytes of the identity file, with zeros in place of one unreadable block; nil if the file is missing.
    private static func contents(in fileSystem: any FileSystem) throws(RaftError) -> [UInt8]? {
        do throws(FileError) {
            let file = try fileSystem.open(path, .read)
            defer { fileSystem.close(file) }
            var bytes: [UInt8] = []
            var failure: FileError?
            while bytes.count < maximumLength {
                let offset = bytes.count
                do throws(FileError) {
                    let count = try fileSystem.read(
                        file, at: offset, count: blockLength, into: &bytes)
                    if count < blockLength { break }
                } catch {
                    guard failure == nil else { throw error }
                    failure = error
                    bytes.removeSubrange(offset...)
                    bytes.append(contentsOf: repeatElement(0, count: blockLength))
                }
            }
            return bytes
        } catch {
            if error.reason == .notFound { return nil }
            throw RaftError(error)
        }
    }

    /// Throws if there is a log without an identity file. Starting as a new member would forget the votes in that
    /// log.
    private static func requireUnused(_ fileSystem: any FileSystem) throws(RaftError) {
        guard let first = try Storage.existingSegmentNumbers(in: fileSystem).first else { return }
        let hasBackup = (try? fileSystem.list("").contains(Backup.path)) ?? false
        throw .damage(
            path, at: 0,
            "it is missing, although there is a log (\(Storage.segmentPath(first)))"
                + (hasBackup ? ". If DisasterRecovery was interrupted, run it again" : ""))
    }

    /// Throws if a durable state machine's files are left without a log. They may be the only copy, so no new
    /// cluster may be bootstrapped beside them.
    private static func requireNoDatabase(_ fileSystem: any FileSystem) throws(RaftError) {
        let names: [String]
        do throws(FileError) {
            names = try fileSystem.list(DurableLocation.name)
        } catch {
            guard error.reason == .notFound else { throw RaftError(error) }
            return
        }
        // The root of a new volume has this directory.
        guard names.contains(where: { $0 != "lost+found" }) else { return }
        throw RaftError(
            .directoryUnusable,
            "\(fileSystem.location)/\(DurableLocation.name) holds a state machine's files, but there is no log. "
                + "Nothing was changed. Restore or mount the rest of the data directory. To give up those files "
                + "instead, move them away")
    }

    private func encoded() -> [UInt8] {
        var writer = ByteWriter()
        writer.write(Self.magic)
        writer.write(UInt32(0))
        writer.write(Self.version)
        writer.write(UInt32(0))
        identity.write(to: &writer)
        isEstablished.write(to: &writer)
        origin.write(to: &writer)
        let length = writer.bytes.count
        writer.overwrite(UInt32(length), at: 16)
        writer.overwrite(CRC32C.checksum(writer.bytes, in: 12..<length), at: 8)
        var copy = writer.bytes
        let blocks = (length + Self.blockLength - 1) / Self.blockLength
        copy.append(
            contentsOf: repeatElement(0, count: blocks * Self.blockLength - length))
        precondition(copy.count * 2 <= Self.maximumLength, "an identity of \(length) bytes")
        return copy + copy
    }

    /// Decodes the first intact copy of the two that the identity file holds.
    private static func decodeAny(_ bytes: [UInt8]) throws(RaftError) -> Founding {
        var damage: RaftError?
        for offset in stride(from: 0, to: max(bytes.count, 1), by: blockLength) {
            do throws(RaftError) {
                return try decode(Array(bytes[offset...]))
            } catch {
                guard error.code == .logDamaged else { throw error }
                damage = damage ?? error
            }
        }
        throw damage ?? .damage(path, at: 0, "it is empty")
    }

    private static func decode(_ bytes: [UInt8]) throws(RaftError) -> Founding {
        var version = Self.version
        do throws(DecodingFailure) {
            var reader = ByteReader(bytes)
            guard try reader.read(UInt64.self) == magic else {
                throw DecodingFailure("the magic number of an identity file", at: 0)
            }
            let checksum = try reader.read(UInt32.self)
            version = try reader.read()
            // Up to version 3, the file held a single copy without a length field or padding.
            let length = version > 3 ? Int(try reader.read(UInt32.self)) : bytes.count
            guard (reader.position...max(reader.position, bytes.count)).contains(length),
                CRC32C.checksum(bytes, in: 12..<length) == checksum
            else {
                throw DecodingFailure("contents with checksum \(checksum)", at: 8)
            }
            if version == legacyVersion { return try decodeLegacy(&reader) }
            if version == Self.version {
                let identity = try Identity(from: &reader)
                let isEstablished = try Bool(from: &reader)
                let origin = try Origin(from: &reader)
                guard reader.position == length else {
                    throw DecodingFailure("the end of an identity", at: reader.position)
                }
                return Founding(identity, from: origin, isEstablished: isEstablished)
            }
        } catch {
            throw .damage(path, at: error.offset, "expected \(error.expected)")
        }
        throw .unknownFormat(path, version, known: Self.version)
    }

    private static func decodeLegacy(_ reader: inout ByteReader) throws(DecodingFailure) -> Founding
    {
        let identity = try Identity(legacy: &reader)
        let isEstablished = try Bool(from: &reader)
        let versions = Versions(machine: try MachineVersion(from: &reader))
        var members: [Peer] = []
        for _ in 0..<(try reader.read(UInt32.self)) {
            let id = try Identity.member(from: &reader)
            members.append(Peer(id: id, address: try String(from: &reader)))
        }
        try reader.finish()
        var founding = Founding(
            identity, from: Origin(members: members, versions: versions),
            isEstablished: isEstablished)
        founding.isLegacy = true
        return founding
    }
}
