// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// The path that a setting means.
enum PathValue {
    /// True for the settings whose value is a path.
    static func isPath(_ name: String) -> Bool {
        name == "data-dir" || name == "config" || name == "unix-socket" || name.hasSuffix("-file")
    }

    /// True if a path, with its quotes, comment or `~` taken literally, names a file or a directory with contents.
    ///
    /// Earlier releases took every path literally. A member that has its data there must not start empty elsewhere.
    static func isInUse(_ literal: String) -> Bool {
        guard Files.isDirectory(literal) else { return Files.exists(literal) }
        return (try? Files.list(literal))?.isEmpty != true
    }

    /// Expands `~`, and refuses what a shell would have changed in another way.
    static func resolve(_ value: WrittenValue, home: String?) throws(OptionsError) -> String {
        let path = value.text
        func refusal(_ problem: String) -> OptionsError {
            OptionsError("path \"\(path)\" \(problem)")
        }
        if path.first == "~" {
            guard path == "~" || path.hasPrefix("~/") else {
                throw refusal("starts with ~USER, which kvd does not expand; write the full path")
            }
            guard let home, !home.isEmpty else {
                throw refusal("starts with ~, but HOME is not set; write the full path")
            }
            var rest: WrittenValue = value
            rest.text.removeFirst()
            return home + (try resolve(rest, home: nil))
        }
        let hasVariable =
            path.first == "$" || path.first == "%"
            || !value.isVerbatim && path.dropLast().contains("$")
        guard !hasVariable else {
            throw refusal("contains a variable, which kvd does not expand; write the full path")
        }
        guard !path.contains("\u{FFFD}") else {
            throw refusal("is not valid UTF-8; save the file as UTF-8")
        }
        guard path.split(separator: "/").first?.last != ":" || path.first == "/" else {
            throw refusal("is a URL or has a drive letter; write a path such as /var/lib/kvd")
        }
        guard !value.isVerbatim, !value.isQuoted || path.contains("\\") else { return path }
        let isSuspect =
            path.contains { "\\\"\u{201C}\u{201D}`".contains($0) } || path.first == "="
            || path.first == ">" || path.first == "[" || path.first == "'" || path.last == "'"
            || path.last == "," || [" ;", "; ", "# ", " = ", " --"].contains { path.contains($0) }
        guard !isSuspect else {
            throw refusal(
                "contains a stray quote, backslash, comment or separator; remove it, or put the path in single quotes"
            )
        }
        return path
    }
}
