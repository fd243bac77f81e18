// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// Replaces the words or tags of one field of one document, in slices. It changes only the postings whose frequencies differ.
final class TermIndexer {
    /// How far the field has come. The order is: the old terms, the new texts, and the postings.
    private struct Progress {
        var oldTerms: TermSequence?
        var (textIndex, offset): (Int, Int) = (0, 0)
        var hasBegunText: Bool = false
        /// The bytes of `sequence` whose terms have been counted.
        var countedBytes: Int = 0
        var postedCount: Int = 0
        /// The header of the new ``TermSequence``.
        var (count, gapCount, highestFrequency): (Int, Int, Int) = (0, 0, 0)
    }

    private let definition: IndexDefinition
    private let rules: SearchRules
    private let stopWords: StopWords
    private let versions: VersionTable
    private var reader: WordReader
    private var progress: Progress = Progress()
    /// The old and the new terms, each once.
    private var touched: [UInt32] = []
    /// The encoded ids of the new terms.
    private var sequence: [UInt8] = []

    init(_ definition: IndexDefinition, _ rules: SearchRules, _ versions: VersionTable) {
        (self.definition, self.rules, self.versions) = (definition, rules, versions)
        (stopWords, reader) = (definition.stopWords(for: rules), WordReader(rules))
    }

    /// Call it with the same arguments until it returns true, and then call ``finish(appendingTo:)``.
    func replace(
        _ old: TermSequence, by new: FieldValue, field: Int, _ index: FieldIndex,
        _ change: DocumentIndexer.Change, _ budget: inout IndexingBudget
    ) -> Bool {
        if progress.oldTerms == nil { progress.oldTerms = old }
        while let id = progress.oldTerms?.next() {
            if id != TermSequence.gap { touch(id, old: 1, new: new.isUnchanged ? 1 : 0, in: index) }
            guard budget.spend(1) else { return false }
        }
        while progress.textIndex < new.texts.count {
            let text: [UInt8] = new.texts[progress.textIndex]
            let isDone: Bool =
                definition.fields[field].isText
                ? text.withSpan {
                    readWords(of: $0, definition.fields[field].flags, index, &budget)
                }
                : readTags(of: text, definition.fields[field], index, &budget)
            guard isDone else { return false }
            (progress.offset, progress.hasBegunText) = (0, false)
            progress.textIndex += 1
        }
        // Each pass prefetches the memory for the next one.
        while progress.countedBytes < sequence.count {
            guard budget.spend(1) else { return false }
            let id: Int = sequence.withRaw { $0.varint(at: &progress.countedBytes) } &- 1
            if id != TermSequence.gap { touch(id, old: 0, new: 1, in: index) }
        }
        while progress.postedCount < touched.count {
            guard budget.spend(old.count == 0 || new.isUnchanged ? 1 : IndexingBudget.posting)
            else {
                return false
            }
            post(Int(touched[progress.postedCount]), field: field, index, change)
            progress.postedCount += 1
        }
        return true
    }

    /// Appends the ``TermSequence`` of the new texts, if there are any.
    func finish(appendingTo bytes: inout [UInt8]) {
        if progress.textIndex > 0 {
            bytes.append(varint: progress.count)
            bytes.append(varint: progress.gapCount)
            bytes.append(varint: progress.highestFrequency)
            bytes += sequence
        }
        progress = Progress()
        touched.removeAll(keepingCapacity: touched.count <= 4096)
        sequence.removeAll(keepingCapacity: sequence.count <= 16 << 10)
    }

    private func readWords(
        of text: ByteSpan, _ flags: Field.Flags, _ index: FieldIndex, _ budget: inout IndexingBudget
    ) -> Bool {
        if !exchange(&progress.hasBegunText, with: true) {
            if progress.count > 0 {
                sequence.append(varint: TermSequence.gap + 1)
                (progress.count, progress.gapCount) = (progress.count + 1, progress.gapCount + 1)
            }
            if text.isEmpty, flags.contains(.indexEmpty) { add([], to: index, &budget) }
        }
        var offset: Int = progress.offset
        defer { progress.offset = offset }
        while budget.spend(2) {
            guard reader.next(in: text, at: &offset) else { return true }
            budget.charge(reader.word.count / 16)
            // No stop word is in the vocabulary, so most words need only one lookup.
            if let id = reader.word.withRaw({ index.vocabulary.id(of: $0) }) {
                append(id, in: index)
            } else if !stopWords.contains(reader.word), reader.word.count <= SearchLimits.termBytes
            {
                add(reader.word, to: index, &budget)
            }
        }
        return false
    }

    private func readTags(
        of text: [UInt8], _ field: Field, _ index: FieldIndex, _ budget: inout IndexingBudget
    ) -> Bool {
        while progress.offset <= text.count {
            guard budget.spend(6) else { return false }
            let tag: [UInt8]? = field.tag(in: text, at: &progress.offset, rules)
            budget.charge((tag?.count ?? 0) / 16)
            if let tag { add(tag, to: index, &budget) }
        }
        return true
    }

    private func add(_ term: [UInt8], to index: FieldIndex, _ budget: inout IndexingBudget) {
        let known: Int? = term.withRaw { index.vocabulary.id(of: $0) }
        if known == nil { budget.charge(IndexingBudget.term) }
        append(known ?? term.withRaw(index.add), in: index)
    }

    @inline(__always)
    private func append(_ id: Int, in index: FieldIndex) {
        index.prefetch(term: id)
        sequence.append(varint: id &+ 1)
        progress.count &+= 1
    }

    @inline(__always)
    private func touch(_ id: Int, old: UInt32, new: UInt32, in index: FieldIndex) {
        let before: (old: UInt32, new: UInt32) = index.terms[id].frequencies
        index.terms[id].postings.prefetch()
        if before == (0, 0) { touched.append(UInt32(id)) }
        index.terms[id].frequencies = (before.old &+ old, before.new &+ new)
    }

    @inline(__always)
    private func post(_ id: Int, field: Int, _ index: FieldIndex, _ change: DocumentIndexer.Change)
    {
        let (old, new): (UInt32, UInt32) = exchange(&index.terms[id].frequencies, with: (0, 0))
        progress.highestFrequency = max(progress.highestFrequency, Int(new))
        if old != new { index.terms[id].postings.set(change.id, frequency: Int(new)) }
        let isCounted: Bool = new > 0 && change.isVisible
        if isCounted != (old > 0 && change.wasVisible) {
            versions.willChangeDocumentCount(of: id, in: field)
            index.changeDocumentCount(of: id, by: isCounted ? 1 : -1)
        }
        if new == 0, index.terms[id].postings.isEmpty { versions.noteUnused(id, in: field, index) }
    }
}

extension Field {
    /// Reads the tag at an offset of a value, and moves the offset past its separator.
    /// - Returns: nil if the tag is not indexed.
    func tag(in text: [UInt8], at offset: inout Int, _ rules: SearchRules) -> [UInt8]? {
        let end: Int = separator.flatMap { text[offset...].firstIndex(of: $0) } ?? text.count
        let part: [UInt8] = end - offset == text.count ? text : Array(text[offset..<end])
        let tag: [UInt8] = separator == nil ? part : part.trimmed
        offset = end + 1
        guard tag.count <= SearchLimits.termBytes, !tag.isEmpty || flags.contains(.indexEmpty)
        else {
            return nil
        }
        return flags.contains(.caseSensitive) ? tag : rules.folded(tag)
    }

    /// What `SORTBY` compares of a value.
    func sortText(of text: [UInt8], _ rules: SearchRules) -> [UInt8] {
        let start: [UInt8] = Array(text.prefix(sortBytes))
        return flags.isDisjoint(with: [.unnormalized, .caseSensitive]) ? rules.folded(start) : start
    }
}
