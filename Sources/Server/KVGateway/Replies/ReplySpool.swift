// SPDX-License-Identifier: Apache-2.0

package import Raft
internal import Synchronization

/// Creates the temporary files in which long replies wait for their clients. It is thread-safe.
package final class ReplySpooler: Sendable {
    /// A reply that reaches this many bytes moves to a file.
    let thresholdBytes: Int
    fileprivate let fileSystem: any FileSystem
    private let openCount: Mutex<Int> = Mutex(0)

    /// A file has this name only while it is being created.
    private static var path: String { "reply.tmp" }
    private static var maximumFiles: Int { 16 }
    /// Replies must not take the space that the log and compaction need.
    private static var minimumFreeBytes: Int { 512 << 20 }

    package init(in fileSystem: any FileSystem, thresholdBytes: Int) {
        self.fileSystem = fileSystem
        self.thresholdBytes = thresholdBytes
    }

    fileprivate var hasRoom: Bool { fileSystem.space()?.freeBytes ?? .max >= Self.minimumFreeBytes }

    /// - Returns: nil if the reply has to stay in memory.
    fileprivate func open() -> FileHandle? {
        openCount.withLock { count in
            guard count < Self.maximumFiles else { return nil }
            // A crash may have left the name behind.
            try? fileSystem.remove(Self.path)
            guard let file = try? fileSystem.open(Self.path, .create) else { return nil }
            try? fileSystem.remove(Self.path)
            count += 1
            return file
        }
    }

    fileprivate func close(_ file: FileHandle) {
        fileSystem.close(file)
        openCount.withLock { $0 -= 1 }
    }
}

/// The middle of one long reply, in a file without a name. The back end fills it, and then hands it to a front end.
package final class ReplySpool: @unchecked Sendable {
    private let spooler: ReplySpooler
    private var file: FileHandle?
    /// One for each chunk.
    private var checksums: [UInt32] = []
    /// True once the disk has refused. The rest of the reply then stays in memory.
    private var hasFailed: Bool = false
    /// The chunk that was read last.
    private var loaded: (number: Int, bytes: [UInt8]) = (-1, [])

    private static var chunkBytes: Int { 128 << 10 }

    init(_ spooler: ReplySpooler) { self.spooler = spooler }

    deinit { if let file { spooler.close(file) } }

    package var byteCount: Int { checksums.count * Self.chunkBytes }

    /// Moves the start of `bytes` to the file if the reply is long enough. At least one byte stays.
    func absorb(_ bytes: inout [UInt8]) {
        guard !hasFailed, bytes.count > Self.chunkBytes,
            byteCount + bytes.count >= spooler.thresholdBytes
        else { return }
        guard spooler.hasRoom else { return hasFailed = true }
        file = file ?? spooler.open()
        guard let file else { return hasFailed = true }
        var moved: Int = 0
        while !hasFailed, bytes.count - moved > Self.chunkBytes {
            let chunk: [UInt8] = Array(bytes[moved..<moved + Self.chunkBytes])
            do throws(FileError) {
                try spooler.fileSystem.write(file, at: byteCount, chunk)
                checksums.append(CRC32C.checksum(chunk, in: chunk.indices))
                moved += chunk.count
            } catch {
                hasFailed = true
            }
        }
        bytes.removeFirst(moved)
    }

    /// The bytes from an offset to the end of its chunk; nil if they cannot be read or are damaged.
    func bytes(from offset: Int) -> ArraySlice<UInt8>? {
        let (number, start): (Int, Int) = offset.quotientAndRemainder(dividingBy: Self.chunkBytes)
        if loaded.number != number {
            var chunk: [UInt8] = []
            guard let file,
                (try? spooler.fileSystem.read(
                    file, at: offset - start, count: Self.chunkBytes, into: &chunk))
                    == Self.chunkBytes,
                CRC32C.checksum(chunk, in: chunk.indices) == checksums[number]
            else { return nil }
            loaded = (number, chunk)
        }
        return loaded.bytes[start...]
    }
}

/// A reply in RESP whose middle is in a file.
package struct SpooledReply {
    let head: [UInt8]
    package let middle: ReplySpool
    /// It is never empty.
    let tail: [UInt8]

    var byteCount: Int { head.count + middle.byteCount + tail.count }

    /// The reply that replaces one whose file cannot be read.
    static var unreadable: Reply {
        .refused(Array("TRYAGAIN this member could not read the reply from its disk: retry".utf8))
    }

    /// Some bytes from an offset on; nil if they cannot be read.
    func bytes(from offset: Int) -> ArraySlice<UInt8>? {
        guard offset >= head.count else { return head[offset...] }
        let rest: Int = offset - head.count
        return rest < middle.byteCount
            ? middle.bytes(from: rest) : tail[(rest - middle.byteCount)...]
    }

    /// The same reply in memory, for a receiver that cannot send from a file.
    package var loaded: Reply {
        var all: [UInt8] = []
        all.reserveCapacity(byteCount)
        while all.count < byteCount {
            guard let part = bytes(from: all.count) else { return Self.unreadable }
            all += part
        }
        return .buffer(all)
    }
}
