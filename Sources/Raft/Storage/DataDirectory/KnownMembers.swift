// SPDX-License-Identifier: Apache-2.0

/// The newest configuration that a member has stored, copied to the file `members`.
///
/// The log and the snapshots decide who the members are. This copy only says whom to ask when they are damaged, or
/// before they are read. It is written on a best-effort basis, after the members have changed or if there is only one.
/// Little endian:
///
/// | offset | bytes | |
/// | --- | --- | --- |
/// | 0 | 8 | `RaftMemb` |
/// | 8 | 4 | CRC32C of everything after it |
/// | 12 | 4 | format version, 1 |
/// | 16 | 32 | cluster 16, group 8, member 8 |
/// | 48 | 8 | index of the configuration entry |
/// | 56 | … | the ``Configuration`` |
package struct KnownMembers: Sendable {
    static let path = "members"
    private static let temporaryPath = "members.tmp"
    private static let magic: UInt64 = 0x626D_654D_7466_6152
    private static let version: UInt32 = 1
    private static let maximumLength = 1 << 20

    private let identity: Identity
    private let fileSystem: any FileSystem

    package init(of identity: Identity, in fileSystem: any FileSystem) {
        self.identity = identity
        self.fileSystem = fileSystem
    }

    /// The members in the `members` file, or those of `known` if the file is older or cannot be read.
    package func newest(since known: ConfigurationHistory.Step) -> [Peer] {
        stored(since: known) ?? known.configuration.members
    }

    /// The members in the `members` file; nil if it is missing, damaged, or older than `known`.
    func stored(since known: ConfigurationHistory.Step) -> [Peer]? {
        guard let stored = try? load(), stored.index >= known.index else { return nil }
        return stored.configuration.members
    }

    /// Stores the last configuration among entries that have become durable.
    func record(_ jobs: [LogJob]) {
        for job in jobs.reversed() {
            guard let entry = job.entries.last(where: { $0.kind == .configuration }),
                let configuration = try? entry.configuration()
            else { continue }
            return record(.init(index: entry.index, configuration: configuration))
        }
    }

    /// Writes a configuration to the `members` file, unless the file already has it. The group's initial configuration
    /// is written only if it has a single member.
    func record(_ step: ConfigurationHistory.Step) {
        guard step.index > .zero || step.configuration.members.count == 1, (try? load()) != step
        else { return }
        do throws(FileError) { try store(step) } catch {
            // The failure is harmless: the next start tries again to write the `members` file.
            try? fileSystem.remove(Self.temporaryPath)
        }
    }

    private func store(_ step: ConfigurationHistory.Step) throws(FileError) {
        var writer = ByteWriter()
        writer.write(Self.magic)
        writer.write(UInt32(0))
        writer.write(Self.version)
        identity.write(to: &writer)
        writer.write(step.index.rawValue)
        step.configuration.write(to: &writer)
        writer.overwrite(CRC32C.checksum(writer.bytes, in: 12..<writer.bytes.count), at: 8)
        let file = try fileSystem.replace(Self.temporaryPath)
        defer { fileSystem.close(file) }
        try fileSystem.write(file, at: 0, writer.bytes)
        try fileSystem.sync(file)
        try fileSystem.rename(Self.temporaryPath, to: Self.path)
        try fileSystem.syncDirectory("")
    }

    private func load() throws -> ConfigurationHistory.Step? {
        let file = try fileSystem.open(Self.path, .read)
        defer { fileSystem.close(file) }
        var bytes: [UInt8] = []
        let count = min(try fileSystem.size(of: file), Self.maximumLength)
        _ = try fileSystem.read(file, at: 0, count: count, into: &bytes)
        var reader = ByteReader(bytes)
        guard try reader.read(UInt64.self) == Self.magic,
            try reader.read(UInt32.self) == CRC32C.checksum(bytes, in: 12..<max(12, bytes.count)),
            try reader.read(UInt32.self) == Self.version, try Identity(from: &reader) == identity
        else { return nil }
        let index = LogIndex(try reader.read())
        return .init(index: index, configuration: try Configuration(from: &reader))
    }
}
