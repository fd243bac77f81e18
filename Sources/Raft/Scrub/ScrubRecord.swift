// SPDX-License-Identifier: Apache-2.0

/// The file that keeps the time of the last full scrub across restarts. A member without it scrubs soon.
///
/// | bytes | |
/// | --- | --- |
/// | 4 | format version, 1 |
/// | 1 | 1 if a scrub has finished at that time, or 0 if the member has waited for its first since then |
/// | 8 | wall-clock time in milliseconds |
/// | 4 | CRC32C of all before |
struct ScrubRecord {
    let time: ClusterTime
    let hasFinished: Bool

    static let path: String = "snapshots/scrubbed"
    private static var version: UInt32 { 1 }
    private static var length: Int { 17 }

    init(time: ClusterTime, hasFinished: Bool) {
        self.time = time
        self.hasFinished = hasFinished
    }

    /// Reads the time of the last full scrub from its file.
    /// - Returns: nil if the file is missing, damaged or of another format.
    init?(in fileSystem: any FileSystem) {
        guard let file = try? fileSystem.open(Self.path, .read) else { return nil }
        defer { fileSystem.close(file) }
        var bytes: [UInt8] = []
        _ = try? fileSystem.read(file, at: 0, count: Self.length, into: &bytes)
        var reader: ByteReader = ByteReader(bytes)
        guard (try? reader.read(UInt32.self)) == Self.version,
            let hasFinished = try? Bool(from: &reader), let time = try? reader.read(Int64.self),
            FrameHeader.clockRange.contains(time),
            (try? reader.read(UInt32.self)) == CRC32C.checksum(bytes, in: 0..<Self.length - 4)
        else { return nil }
        self.init(time: ClusterTime(milliseconds: time), hasFinished: hasFinished)
    }

    /// Writes the file, and ignores errors. A failure only causes an early scrub after the next start.
    func store(in fileSystem: any FileSystem) {
        var writer: ByteWriter = ByteWriter()
        writer.write(Self.version)
        hasFinished.write(to: &writer)
        writer.write(time.milliseconds)
        writer.write(CRC32C.checksum(writer.bytes, in: writer.bytes.indices))
        try? fileSystem.createDirectory(SnapshotStore.directory)
        guard let file = try? fileSystem.replace(Self.path) else { return }
        defer { fileSystem.close(file) }
        try? fileSystem.write(file, at: 0, writer.bytes)
    }
}
