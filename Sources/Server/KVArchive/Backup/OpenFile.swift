// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftPlatform

/// A file that is open for reading. It stays readable after it has been renamed or removed.
final class OpenFile: Sendable {
    let path: String
    let size: Int
    private let descriptor: FileDescriptor

    init(_ path: String) throws(RaftError) {
        let descriptor: FileDescriptor = try reportingFileError { () throws(SystemError) in
            try Files.open(path)
        }
        do throws(SystemError) { size = try Files.size(descriptor) } catch {
            descriptor.close()
            throw RaftError(.inputOutput, "\(error)")
        }
        self.path = path
        self.descriptor = descriptor
    }

    deinit { descriptor.close() }

    func read(_ range: Range<Int>) throws(RaftError) -> [UInt8] {
        let bytes: [UInt8] = try reportingFileError { () throws(SystemError) in
            try Files.pread(descriptor, count: range.count, at: range.lowerBound)
        }
        guard bytes.count == range.count else {
            throw RaftError(.inputOutput, "\(path) has become shorter while it was read")
        }
        return bytes
    }

    /// Reads a range in parts of bounded size.
    /// - Returns: Its CRC-32C.
    @discardableResult
    func read(_ range: Range<Int>, into body: ([UInt8]) throws(RaftError) -> Void)
        throws(RaftError) -> UInt32
    {
        var checksum: UInt32 = 0
        for start in stride(from: range.lowerBound, to: range.upperBound, by: 1 << 20) {
            let part: [UInt8] = try read(start..<min(start + 1 << 20, range.upperBound))
            checksum = CRC32C.checksum(part, in: part.indices, continuing: checksum)
            try body(part)
        }
        return checksum
    }
}

func reportingFileError<Value>(_ body: () throws(SystemError) -> Value) throws(RaftError) -> Value {
    do throws(SystemError) { return try body() } catch {
        throw RaftError(error.isOutOfSpace ? .noSpace : .inputOutput, "\(error)")
    }
}
