// SPDX-License-Identifier: Apache-2.0

/// Reads the text files that Linux provides under `/proc` and `/sys`.
enum KernelFile {
    /// Returns nil if the file cannot be read, and always on the portable back end.
    static func text(of path: String) -> String? {
        #if LINUX_BACK_END
            (try? Files.readAll(path, limit: 16 << 20)).map { String(decoding: $0, as: UTF8.self) }
        #else
            nil
        #endif
    }
}
