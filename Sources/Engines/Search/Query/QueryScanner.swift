// SPDX-License-Identifier: Apache-2.0

/// Reads the tokens of a query or of an expression, and resolves its parameters.
struct QueryScanner {
    let text: [UInt8]
    var offset: Int = 0
    /// nil in dialect 1, which has no parameters. Only looked up.
    private let parameters: [[UInt8]: [UInt8]]?
    /// The rules for text.
    let rules: SearchRules
    private var parameterBytes: Int = 0
    private var depth: Int = 0

    init(_ text: [UInt8], parameters: [[UInt8]: [UInt8]]?, _ rules: SearchRules) throws {
        guard text.count <= SearchLimits.queryBytes else {
            throw SearchError(limit: "a query has at most \(SearchLimits.queryBytes) bytes")
        }
        (self.text, self.parameters, self.rules) = (text, parameters, rules)
    }

    /// The next byte, without skipping anything.
    var current: Unicode.Scalar? { offset < text.count ? Unicode.Scalar(text[offset]) : nil }

    func error(_ problem: String, _ kind: SearchError.Kind = .invalid) -> SearchError {
        SearchError(at: offset, problem, kind)
    }

    func expected(_ what: String) -> SearchError {
        let found: String =
            offset < text.count ? Array(text[offset...].prefix(16)).quoted : "the end"
        return error("expected \(what), found \(found)")
    }

    mutating func skipSpace() {
        while offset < text.count, text[offset] <= 0x20 { offset += 1 }
    }

    func startsWord(at index: Int) -> Bool {
        index < text.count && Tokenizer.isPartOfWord(text[index])
    }

    func has(_ token: String) -> Bool { text[offset...].starts(with: token.utf8) }

    /// Takes a token, if it follows at once.
    mutating func takeAdjacent(_ token: String) -> Bool {
        guard has(token) else { return false }
        offset += token.utf8.count
        return true
    }

    mutating func take(_ token: String) -> Bool {
        skipSpace()
        return takeAdjacent(token)
    }

    mutating func expect(_ token: String) throws {
        guard take(token) else { throw expected("'\(token)'") }
    }

    /// Takes a word without its escapes; it is empty if there is none.
    mutating func word() -> [UInt8] { Tokenizer.readWord(in: text, at: &offset) }

    /// Takes the text up to a space or to ASCII punctuation. Its escapes remain.
    mutating func term() -> [UInt8] {
        let start: Int = offset
        while offset < text.count {
            if current == "\\", offset + 1 < text.count {
                offset += 1
            } else if !Tokenizer.isPartOfWord(text[offset]) || wideCharacter?.kind == .space {
                break
            }
            _ = text.codePoint(at: &offset)
        }
        return Array(text[start..<offset])
    }

    /// Takes a character beyond ASCII that starts no word, if one follows at once.
    mutating func takeWideSeparator() -> Bool {
        guard let (kind, end) = wideCharacter else { return false }
        switch kind {
        case .letter, .katakana, .standalone: return false
        case .mark, .ignorable, .separator, .space:
            offset = end
            return true
        }
    }

    /// The next character, if it is beyond ASCII and the rules know Unicode.
    private var wideCharacter: (kind: CharacterClass, end: Int)? {
        guard rules != .release3, offset < text.count, text[offset] >= 0x80 else { return nil }
        var end: Int = offset
        return (CharacterClass(text.codePoint(at: &end)), end)
    }

    mutating func name(of subject: String) throws -> [UInt8] {
        let name: [UInt8] = word()
        guard !name.isEmpty else { throw expected("the name of \(subject)") }
        return name
    }

    /// True if the `$name` of a given parameter follows at once.
    var hasParameter: Bool {
        var end: Int = offset + 1
        return current == "$" && parameters?[Tokenizer.readWord(in: text, at: &end)] != nil
    }

    /// Takes `$name`, if that follows at once.
    mutating func parameter() throws -> [UInt8]? {
        guard current == "$" else { return nil }
        guard let parameters else { throw error("parameters need DIALECT 2") }
        offset += 1
        let name: [UInt8] = try name(of: "a parameter")
        guard let value = parameters[name] else { throw error("No such parameter \(name.quoted)") }
        parameterBytes += value.count
        guard parameterBytes <= SearchLimits.requestBytes else {
            throw SearchError(
                limit: "the parameters expand to more than \(SearchLimits.requestBytes) bytes")
        }
        return value
    }

    /// Takes a parameter, or the bytes up to the next space or delimiter.
    mutating func operand(_ subject: String) throws -> [UInt8] {
        skipSpace()
        if let value = try parameter() { return value }
        let start: Int = offset
        while offset < text.count, text[offset] > 0x20, !",;|()[]{}".utf8.contains(text[offset]) {
            offset += 1
        }
        guard offset > start else { throw expected(subject) }
        return Array(text[start..<offset])
    }

    /// Takes a text in the quotes that start at the offset. Its escapes remain.
    mutating func quoted() throws -> [UInt8] {
        var end: Int = offset + 1
        while end < text.count, text[end] != text[offset] {
            end += text[end] == UInt8(ascii: "\\") ? 2 : 1
        }
        guard end < text.count else { throw error("the quote is not closed") }
        defer { offset = end + 1 }
        return Array(text[offset + 1..<end])
    }

    /// Calls `body` with each byte of a text, and whether a backslash has preceded it.
    static func unescape<Part>(_ text: [UInt8], _ body: (UInt8, _ isEscaped: Bool) -> Part)
        -> [Part]
    {
        var isEscaped: Bool = false
        return text.compactMap { byte in
            let startsEscape: Bool = !isEscaped && byte == UInt8(ascii: "\\")
            defer { isEscaped = startsEscape }
            return startsEscape ? nil : body(byte, isEscaped)
        }
    }

    /// Bounds the recursion of a parser. Call ``leave()`` afterwards.
    mutating func enter() throws {
        depth += 1
        guard depth <= SearchLimits.depth else {
            throw SearchError(
                limit: "the nesting exceeds \(SearchLimits.depth) levels at offset \(offset)")
        }
    }

    mutating func leave() { depth -= 1 }
}
