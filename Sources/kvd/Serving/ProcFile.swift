// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// Reads the kernel's text files. A file that cannot be read counts as empty.
enum ProcFile {
    static func text(of path: String) -> String {
        String(decoding: (try? Files.readAll(path, limit: 64 << 10)) ?? [], as: UTF8.self)
    }

    /// Converts the kilobytes in the line that starts with `label`; 0 if there is none.
    static func bytes(of label: String, in path: String) -> Int {
        let line: Substring? = text(of: path).split(separator: "\n").first { $0.hasPrefix(label) }
        return (line.flatMap { Int($0.filter(\.isNumber)) } ?? 0) * 1024
    }
}
