// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// The state stored in a snapshot file, which a ``DiskStateMachine`` reads on demand.
public struct StoredState: Sendable {
    private let file: StoredFile
    private let range: Range<Int>

    init(_ file: StoredFile, _ range: Range<Int>) {
        self.file = file
        self.range = range
    }

    /// Creates a state from bytes in memory instead of a file.
    init(_ bytes: [UInt8]) { self.init(StoredFile(bytes), 0..<bytes.count) }

    /// The size of the state in bytes.
    public var count: Int { range.count }

    /// Reads a range of bytes.
    ///
    /// The read blocks the member. Recently read pages usually come from the page cache.
    /// - Parameter wanted: The range to read. If it does not lie within the state, the result is `nil`.
    /// - Returns: The bytes, or `nil` if they are unreadable or corrupt. After such a failure, the
    ///   member discards the state machine's results and replaces its state. Code that reads
    ///   through callbacks must check ``EventLoopAccess/isStateSound`` itself.
    /// - Complexity: O(*n*). Reads up to 8 KiB more than requested.
    public func read(_ wanted: Range<Int>) -> [UInt8]? {
        guard wanted.lowerBound >= 0, wanted.upperBound <= count else { return nil }
        let start = range.lowerBound
        return file.read(start + wanted.lowerBound..<start + wanted.upperBound)
    }

    /// A stream of the whole state. Check ``failure`` after reading from it.
    func stream() -> ByteStream { ByteStream(count: count) { read($0) } }

    /// Returns the state without its first `count` bytes.
    func dropFirst(_ count: Int) -> StoredState {
        StoredState(file, range.lowerBound + count..<range.upperBound)
    }

    /// The error of the first failed read, if any.
    var failure: RaftError? { file.failure }
}

/// A snapshot file that is read on demand.
///
/// The file stays open for as long as this object exists, even if it is deleted meanwhile.
final class StoredFile: Sendable {
    private enum Source {
        case memory([UInt8])
        case disk(any FileSystem, FileHandle, path: String, PageChecksums)
        case manifest(Manifest, Manifest.View)
    }

    private let source: Source
    /// The first read error. The lock is also held during a read, because two threads must not use
    /// one handle at once.
    private let found = Locked<RaftError?>(nil)

    init(_ bytes: [UInt8]) { source = .memory(bytes) }

    init(_ manifest: Manifest, _ view: Manifest.View) { source = .manifest(manifest, view) }

    /// Takes over an open snapshot file, whose reads are verified against the checksums in `pages`.
    init(_ file: FileHandle, at path: String, in fileSystem: any FileSystem, _ pages: PageChecksums)
    {
        source = .disk(fileSystem, file, path: path, pages)
    }

    deinit {
        if case .disk(let fileSystem, let file, _, _) = source { fileSystem.close(file) }
    }

    /// The error of the first failed read, if any.
    var failure: RaftError? { found.withLock { $0 } }

    func read(_ wanted: Range<Int>) -> [UInt8]? {
        switch source {
        case .memory(let bytes): return Array(bytes[wanted])
        case .manifest(let manifest, let view):
            return found.withLock { failure in
                guard failure == nil else { return nil }
                do throws(RaftError) { return try manifest.read(wanted, of: view) } catch {
                    failure = error
                    return nil
                }
            }
        case .disk(let fileSystem, let file, let path, let pages):
            return found.withLock { failure in
                guard failure == nil, !wanted.isEmpty else { return failure == nil ? [] : nil }
                let whole = pages.range(around: wanted)
                var bytes: [UInt8] = []
                do throws(FileError) {
                    _ = try fileSystem.read(
                        file, at: whole.lowerBound, count: whole.count, into: &bytes)
                } catch {
                    failure = RaftError(.inputOutput, error.description)
                    return nil
                }
                guard pages.match(bytes, in: whole) else {
                    failure = .damage(path, at: whole.lowerBound, "checksum mismatch")
                    return nil
                }
                let start = wanted.lowerBound - whole.lowerBound
                return Array(bytes[start..<start + wanted.count])
            }
        }
    }
}
