// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftPOSIX

/// Writes a file from its start with `O_DIRECT`, through an aligned buffer. One thread at a time may use it.
package final class DirectWriter: @unchecked Sendable {
    private let file: FileDescriptor
    private let buffer: UnsafeMutableRawBufferPointer
    private var bufferedCount: Int = 0
    private var offset: Int = 0

    /// Returns nil if the file system or the back end has no direct I/O.
    /// - Parameter blockBytes: The size of each write, a multiple of 4,096.
    package init?(_ file: FileDescriptor, blockBytes: Int) {
        guard BackEnd.setDirectIO(file, true) == 0 else { return nil }
        self.file = file
        buffer = .allocate(byteCount: blockBytes, alignment: 4096)
    }

    deinit { buffer.deallocate() }

    package func append(_ bytes: [UInt8]) throws(SystemError) {
        var rest: ArraySlice<UInt8> = bytes[...]
        while !rest.isEmpty {
            let part: ArraySlice<UInt8> = rest.prefix(buffer.count - bufferedCount)
            part.withUnsafeBytes {
                UnsafeMutableRawBufferPointer(rebasing: buffer[bufferedCount...]).copyMemory(
                    from: $0)
            }
            bufferedCount += part.count
            rest = rest.dropFirst(part.count)
            guard bufferedCount == buffer.count else { return }
            do { try flush() } catch {
                // Some file systems accept the flag, but need another alignment.
                guard error.errno == EINVAL else { throw error }
                try finish()
            }
        }
    }

    /// Turns direct I/O off, and writes the buffered bytes.
    package func finish() throws(SystemError) {
        try systemCall("fcntl", file.subject) { BackEnd.setDirectIO(file, false) }
        try flush()
    }

    private func flush() throws(SystemError) {
        try Files.pwrite(
            file, UnsafeRawBufferPointer(rebasing: buffer[..<bufferedCount]), at: offset)
        offset += exchange(&bufferedCount, with: 0)
    }
}
