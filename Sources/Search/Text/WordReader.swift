// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// Reads the words of a document's text into a buffer that it reuses.
struct WordReader {
    /// The last word, case-folded and without escapes.
    private(set) var word: [UInt8] = []
    private let rules: SearchRules

    init(_ rules: SearchRules) { self.rules = rules }

    /// Reads the first word at or after an offset, and moves the offset past it.
    /// - Returns: False if there is none.
    mutating func next(in text: ByteSpan, at offset: inout Int) -> Bool {
        word.removeAll(keepingCapacity: true)
        while offset < text.count {
            if text[offset] == UInt8(ascii: "\\"), offset + 1 < text.count {
                offset += 1
                word.append(text[offset])
            } else if Tokenizer.isPartOfWord(text[offset]) {
                word.append(text[offset])
            } else if !word.isEmpty {
                break
            }
            offset += 1
        }
        word = rules.folded(word)
        return !word.isEmpty
    }
}

extension SearchRules {
    /// The form in which words, tags and sort keys are compared.
    func folded(_ text: [UInt8]) -> [UInt8] { Tokenizer.lowercased(text) }
}
