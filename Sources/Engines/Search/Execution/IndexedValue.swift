// SPDX-License-Identifier: Apache-2.0

/// Reads a tag or a number from a record as its document spells it, so that the document need not be loaded.
struct IndexedValue {
    private let field: Int
    private let isNumeric: Bool
    /// The rules by which a tag is folded; nil if it keeps its case.
    private let folding: SearchRules?
    private let index: FieldIndex

    /// Returns nil for the other types.
    init?(field: Int, of index: SearchIndex, isFolded: Bool = false) {
        folding = isFolded ? index.rules : nil
        (self.field, self.index) = (field, index.fields[field])
        isNumeric = index.definition.fields[field].isNumeric
        guard isNumeric || index.definition.fields[field].isTag else { return nil }
    }

    /// - Returns: nil if only the document has the value.
    @inline(__always)
    func read(from record: Record) -> Value? {
        let section: Section = record[field]
        if section.isVerbatim {
            return isNumeric
                ? .number(section.number(0))
                : section.terms.first.map { .text(index.vocabulary.terms[$0]) }
        }
        guard let text = section.original?.array else { return section.bytes.isEmpty ? .null : nil }
        return isNumeric ? .numeral(section.number(0), text) : .text(folding?.folded(text) ?? text)
    }
}
