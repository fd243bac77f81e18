// SPDX-License-Identifier: Apache-2.0

/// The file `crashes`, which carries a member's ``CrashHistory`` and ``RunEnd`` from one run to the next.
///
/// Losing the file is safe: the member then knows of no crash and can prove nothing. Little endian:
///
/// | offset | bytes | |
/// | --- | --- | --- |
/// | 0 | 8 | how the run ended, see ``RunEnd/Kind`` |
/// | 8 | 8 | index of the entry being applied, or 0 |
/// | 16 | 8 | offset of the command being applied, or 2^32 - 1 |
/// | 24 | 8 | horizon, or 2^64 - 1 |
/// | 32 | 8 | highest applied index |
/// | 40 | 8 | complement of the sum of these five words, unless the run was killed |
/// | 48 | 4 | CRC32C of everything after it |
/// | 52 | 4 | format version, 1 |
/// | 56 | 8 | number of the start, see ``StartRecord`` |
/// | 64 | 8 | a number that identifies the executable |
/// | 72 | 1 | number of suspects |
/// | 73 | … | suspects: index 8, offset 4, traps 4, kills 4, three flags of 1; then zeros up to byte 512 |
package enum CrashFile {
    /// The 8-byte words of the crash file that change while the member runs. The raw value is the word's position.
    enum Word: Int {
        case index = 1
        case offset = 2
        case horizon = 3
        case applied = 4
    }

    package static let path: String = "crashes"
    private static let version: UInt32 = 1
    private static let length: Int = 512

    /// Reads the crash history, including how the last run ended, and that run's start number and executable id.
    static func read(in fileSystem: any FileSystem) -> (
        history: CrashHistory, start: UInt64, program: UInt64
    )? {
        guard let file = try? fileSystem.open(path, .read) else { return nil }
        defer { fileSystem.close(file) }
        var bytes: [UInt8] = []
        guard (try? fileSystem.read(file, at: 0, count: length, into: &bytes)) == length else {
            return nil
        }
        return try? decode(bytes)
    }

    /// Records in the crash file that the member has started. The data directory must be locked.
    /// - Returns: The crash history that the run begins with, and the open crash file, or nil if it cannot be written.
    package static func beginRun(
        in fileSystem: any FileSystem, isNewMember: Bool, program: UInt64
    ) -> (history: CrashHistory, file: FileHandle?) {
        let start: UInt64 = UInt64((try? StartRecord(in: fileSystem))?.latest?.count ?? 0)
        var history: CrashHistory = CrashHistory(isNewMember: isNewMember)
        if !isNewMember, let stored = read(in: fileSystem) {
            history = stored.history
            if stored.start &+ 1 != start { history.recordUnknownRuns() }
            if stored.program != program { history.recordNewProgram() }
        }
        if let file = (try? fileSystem.open(path, .update)) ?? (try? fileSystem.open(path, .create))
        {
            do throws(FileError) {
                try fileSystem.write(file, at: 0, encode(history, start: start, program: program))
                try fileSystem.sync(file)
                return (history, file)
            } catch {
                fileSystem.close(file)
            }
        }
        // The crash file could not be updated. Remove it, or the next start would read how the previous run ended and
        // attribute that to this run.
        try? fileSystem.remove(path)
        history.recordUnknownRuns()
        return (history, nil)
    }

    private static func encode(_ history: CrashHistory, start: UInt64, program: UInt64) -> [UInt8] {
        var writer: ByteWriter = ByteWriter(capacity: length)
        for word: UInt64 in [0, 0, 0, history.horizon?.rawValue ?? .max, 0, 0] {
            writer.write(word)
        }
        writer.write(UInt32(0))
        writer.write(version)
        writer.write(start)
        writer.write(program)
        writer.write(UInt8(history.suspects.count))
        for suspect in history.suspects {
            writer.write(position: suspect.position)
            writer.write(suspect.traps)
            writer.write(suspect.kills)
            for flag in [suspect.neverCompleted, suspect.mayRetry, suspect.isUntouchable] {
                flag.write(to: &writer)
            }
        }
        writer.write(raw: [UInt8](repeating: 0, count: length - writer.bytes.count))
        writer.overwrite(CRC32C.checksum(writer.bytes, in: 52..<length), at: 48)
        return writer.bytes
    }

    private static func decode(_ bytes: [UInt8]) throws(DecodingFailure) -> (
        CrashHistory, UInt64, UInt64
    ) {
        var reader: ByteReader = ByteReader(bytes)
        let end: RunEnd = try decodeEnd(from: &reader)
        guard try reader.read(UInt32.self) == CRC32C.checksum(bytes, in: 52..<length),
            try reader.read(UInt32.self) == version
        else { throw DecodingFailure("a crash history of version \(version)", at: 48) }
        let start: UInt64 = try reader.read()
        let program: UInt64 = try reader.read()
        var history: CrashHistory = CrashHistory(isNewMember: false)
        for _ in 0..<(try reader.read(UInt8.self)) {
            history.suspects.append(
                CrashHistory.Suspect(
                    position: try reader.readPosition(), traps: try reader.read(),
                    kills: try reader.read(), neverCompleted: try Bool(from: &reader),
                    mayRetry: try Bool(from: &reader), isUntouchable: try Bool(from: &reader)))
        }
        history.record(end)
        return (history, start, program)
    }

    private static func decodeEnd(from reader: inout ByteReader) throws(DecodingFailure) -> RunEnd {
        var words: [UInt64] = []
        for _ in 0..<6 { words.append(try reader.read()) }
        func word(_ word: Word) -> UInt64 { words[word.rawValue] }
        var end: RunEnd = RunEnd()
        guard let kind = RunEnd.Kind(rawValue: words[0]), word(.index) < 1 << 62,
            kind == .killed || words.reduce(0, &+) == .max
        else { return end }
        end.kind = kind
        if word(.index) > 0 {
            end.position = CommandPosition(
                index: LogIndex(word(.index)), offset: UInt32(truncatingIfNeeded: word(.offset)))
        }
        end.horizon = word(.horizon) == .max ? nil : LogIndex(word(.horizon))
        end.applied = LogIndex(word(.applied))
        return end
    }
}
