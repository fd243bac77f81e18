// SPDX-License-Identifier: Apache-2.0

/// A file system that can control the page cache, and make large sequential writes cheaper. None of this changes what is durable.
protocol BulkFileSystem: FileSystem {
    /// Extends a file by a range that reads as zeros, and reserves disk space for later writes to that range.
    /// - Returns: False if the space could not be reserved, so that the caller has to write zeros.
    func preallocate(_ file: FileHandle, _ part: Range<Int>) -> Bool

    /// Removes a synced range from the page cache.
    func evict(_ file: FileHandle, _ part: Range<Int>)

    /// Reads a range without waiting for the disk.
    /// - Returns: nil unless all of it is in the page cache.
    func readIfCached(_ file: FileHandle, _ part: Range<Int>) -> [UInt8]?

    /// Returns a writer for an empty file that bypasses the page cache, or nil if that is not supported.
    func uncachedWriter(for file: FileHandle) -> (any UncachedWriter)?
}

/// Writes a file from its start. One thread at a time may use it, and not after an error.
protocol UncachedWriter: Sendable {
    /// Appends bytes to the file. The last of them may stay in memory until ``finish()``.
    func append(_ bytes: [UInt8]) throws(FileError)
    /// Writes the bytes that are still buffered. Afterwards the file can be written through the page cache again.
    func finish() throws(FileError)
}
