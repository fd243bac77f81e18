// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// Reads the words of a text into a buffer that it reuses. A backslash makes the next character part of a word.
struct WordReader {
    /// The last word, case-folded and without escapes.
    private(set) var word: [UInt8] = []
    /// The offset of the last word in its text.
    private(set) var start: Int = 0
    private let rules: SearchRules
    private var folder: CaseFolder = CaseFolder()
    /// For each byte: its lower case if it is part of an ASCII word, 0 for a separator, and 1 if it needs the general path.
    private let table: [UInt8] = Self.asciiTable

    private static let asciiTable: [UInt8] = (0...255).map { (byte: UInt8) -> UInt8 in
        if byte >= 0x80 || byte == UInt8(ascii: "\\") { return 1 }
        return byte &- 0x41 < 26 ? byte | 0x20 : Tokenizer.isPartOfWord(byte) ? byte : 0
    }

    init(_ rules: SearchRules) { self.rules = rules }

    /// Reads the first word at or after an offset, and moves the offset past it.
    /// - Returns: False if there is none.
    mutating func next(in text: ByteSpan, at offset: inout Int) -> Bool {
        let (bytes, table): (RawBytes, [UInt8]) = (RawBytes(text), table)
        var end: Int = offset
        while end < bytes.count, table[Int(bytes.load(UInt8.self, at: end))] == 0 { end &+= 1 }
        start = end
        while end < bytes.count, table[Int(bytes.load(UInt8.self, at: end))] > 1 { end &+= 1 }
        word.removeAll(keepingCapacity: true)
        word.append(raw: bytes[start..<end])
        for index in word.indices where word[index] &- 0x41 < 26 { word[index] |= 0x20 }
        if end < bytes.count, table[Int(bytes.load(UInt8.self, at: end))] == 1 {
            end = rules == .release3 ? readBytes(text, from: end) : readUnicode(text, from: end)
        }
        offset = end
        return !word.isEmpty
    }

    /// Completes the word, and returns its end.
    @inline(never)
    private mutating func readUnicode(_ text: ByteSpan, from position: Int) -> Int {
        var (offset, wordClass): (Int, CharacterClass) = (position, .letter)
        reading: while offset < text.endIndex {
            let isEscaped: Bool = text[offset] == UInt8(ascii: "\\") && offset + 1 < text.endIndex
            var end: Int = isEscaped ? offset + 1 : offset
            let code: UInt32 = text.codePoint(at: &end)
            var found: CharacterClass = CharacterClass(code)
            if isEscaped, found == .separator || found == .space { found = .letter }
            switch found {
            case .letter, .katakana, .standalone:
                if word.isEmpty {
                    (start, wordClass) = (offset, found)
                } else if found != wordClass || found == .standalone {
                    break reading
                }
                word.append(codePoint: code)
            case .mark: if !word.isEmpty { word.append(codePoint: code) }
            case .ignorable: break
            case .separator, .space: if !word.isEmpty { break reading }
            }
            offset = end
        }
        folder.fold(&word)
        return offset
    }

    /// The same for release 0.3.0, in which all bytes beyond ASCII are letters.
    @inline(never)
    private mutating func readBytes(_ text: ByteSpan, from position: Int) -> Int {
        var offset: Int = position
        while offset < text.endIndex {
            if text[offset] == UInt8(ascii: "\\"), offset + 1 < text.endIndex {
                offset += 1
            } else if !Tokenizer.isPartOfWord(text[offset]) {
                break
            }
            word.append(text[offset])
            offset += 1
        }
        word = Tokenizer.lowercased(word)
        return word.isEmpty ? text.endIndex : offset
    }
}

extension SearchRules {
    /// The words of a query's text. Those without a separator between them, such as ideographs, form one run.
    func runs(in text: [UInt8]) -> [[[UInt8]]] {
        var (reader, runs): (WordReader, [[[UInt8]]]) = (WordReader(self), [])
        var (offset, lastEnd): (Int, Int) = (0, -1)
        text.withSpan { span in
            while reader.next(in: span, at: &offset) {
                if reader.start != lastEnd { runs.append([]) }
                // A copy, because the reader's buffer is as large as its longest word.
                runs[runs.count - 1].append(reader.word.map(\.self))
                lastEnd = offset
            }
        }
        return runs
    }

    /// The same for a text in which no ASCII character separates words or starts an escape.
    func runs(inLiteral text: [UInt8]) -> [[[UInt8]]] {
        runs(in: text.flatMap { Tokenizer.isPartOfWord($0) ? [$0] : [UInt8(ascii: "\\"), $0] })
    }
}
