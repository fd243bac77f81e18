// SPDX-License-Identifier: Apache-2.0

/// A file system that can reserve space in a file without writing to it.
protocol PreallocatingFileSystem: FileSystem {
    /// Extends a file by a range that reads as zeros, and that later writes find space for.
    /// - Returns: False if that has failed, so that the caller has to write zeros.
    func preallocate(_ file: FileHandle, _ part: Range<Int>) -> Bool
}
