// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// The syntax of a config file: one `name = value`, `name: value` or `name value` on each line.
enum ConfigFile {
    /// One setting.
    struct Entry {
        let line: Int
        let name: String
        /// Everything after the separator, with quotes and comment; nil if the name stands alone.
        let value: String?
    }

    /// The settings in a file, in order.
    static func entries(in text: String, path: String) throws(OptionsError) -> [Entry] {
        guard !text.utf8.contains(0) else {
            throw OptionsError("\(path) is not a text file; save it as UTF-8")
        }
        var entries: [Entry] = []
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (index, whole) in lines.enumerated() {
            var line = whole.withoutBlankEnds
            if line.isEmpty || line == "---"
                || ["#", ";", "//"].contains(where: { line.hasPrefix($0) })
            {
                continue
            }
            let place = "\(path):\(index + 1)"
            guard line.first != "[" else {
                throw OptionsError(
                    "\(place): sections such as [name] are not supported; remove the line")
            }
            if let last = entries.last, last.line == index, isContinued(last, by: line) {
                throw OptionsError(
                    "\(place): the value of \(last.name) continues here; write it on one line")
            }
            if line.hasPrefix("export ") { line = line.dropFirst(7).withoutBlankEnds }
            let name = line.prefix { !$0.isBlank && $0 != "=" && $0 != ":" }
            guard !name.isEmpty else { throw OptionsError("\(place): expected name = value") }
            let rest = line[name.endIndex...]
            let next = rest.withoutBlankEnds
            // In "name :6379" the colon belongs to the value.
            let isSeparated = next.first == "=" || rest.first == ":" || next.hasPrefix(": ")
            let value: Substring? =
                isSeparated ? next.dropFirst() : next.isEmpty || next.first == "#" ? nil : rest
            entries.append(
                Entry(
                    line: index + 1, name: String(name.insideQuotes ?? name),
                    value: value.map { String($0) }))
        }
        return entries
    }

    private static func isContinued(_ entry: Entry, by line: Substring) -> Bool {
        guard let value = entry.value?.withoutBlankEnds else { return false }
        return value == "[" || value.hasSuffix(" \\") || value.hasSuffix(",\\")
            || line.hasPrefix("- ") || value.last == "," && line.first?.isLetter == false
    }
}
