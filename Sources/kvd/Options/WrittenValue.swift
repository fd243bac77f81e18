// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// A value without the quotes, comment and white space that were written around it.
struct WrittenValue {
    var text: String
    /// True if every character was meant as it is: the value came through a shell, or in single quotes.
    let isVerbatim: Bool
    /// True if quotes show where the value starts and ends.
    var isQuoted = false

    /// Reads a command-line argument. Quotes are left over when no shell was involved, as in a Compose file.
    init(argument: String) {
        let trimmed = argument.withoutBlankEnds
        text = String(trimmed.insideQuotes ?? trimmed)
        isVerbatim = true
    }

    /// Reads the rest of a line in a config file, or a variable: `docker --env-file` and systemd pass quotes and
    /// comments on.
    init(line: String) throws(OptionsError) {
        let trimmed = line.withoutBlankEnds
        if let quote = trimmed.first?.closingQuote {
            guard let end = trimmed.dropFirst().firstIndex(of: quote) else {
                throw OptionsError("the value has no closing quote")
            }
            let after = Self.withoutComment(trimmed[end...].dropFirst())
            // Otherwise it may be a list of quoted items.
            if after.isEmpty || after == "," {
                text = String(trimmed[..<end].dropFirst())
                isVerbatim = quote == "'"
                isQuoted = true
                return
            }
        }
        // A comment follows white space, or is all there is.
        let startsAtOnce = line.first?.isBlank == false && trimmed.first != "#"
        let bare = Self.withoutComment(line[...], mayStartAtOnce: !startsAtOnce)
        text = String(bare.insideQuotes ?? bare)
        isVerbatim = false
    }

    /// Removes a comment, which follows white space, and a semicolon at the end.
    private static func withoutComment(_ line: Substring, mayStartAtOnce: Bool = true) -> Substring
    {
        var followsBlank = mayStartAtOnce
        var end = line.endIndex
        for index in line.indices {
            let rest = line[index...]
            // "; " may also separate the items of a list, and "//" may start a path.
            let isComment =
                rest.first == "#" || rest.hasPrefix("// ")
                || rest.first == ";" && !isListItem(rest.dropFirst())
                || rest.hasPrefix("//") && !line[..<index].withoutBlankEnds.isEmpty
            if followsBlank, isComment {
                end = index
                break
            }
            followsBlank = line[index].isBlank
        }
        let text = line[..<end].withoutBlankEnds
        return text.last == ";" ? text.dropLast().withoutBlankEnds : text
    }

    /// True if the first word looks like an address or a domain name.
    private static func isListItem(_ text: Substring) -> Bool {
        let word = text.withoutBlankEnds.prefix { !$0.isBlank }
        if word.first?.isNumber == true, text.contains(":") { return true }
        return word.dropLast().contains { $0 == ":" || $0 == "." }
    }
}
