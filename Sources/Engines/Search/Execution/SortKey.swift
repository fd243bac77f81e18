// SPDX-License-Identifier: Apache-2.0

/// Reads the value by which `FT.SEARCH` sorts a document.
struct SortKey {
    private enum Source {
        case distance(VectorQuery)
        case number(field: Int)
        case longitude(field: Int)
        case text(field: Int, RowLoader)
    }

    private let source: Source
    private let index: SearchIndex
    private let meter: SearchMeter

    init(_ name: [UInt8], _ query: Query, _ version: IndexVersion, _ meter: SearchMeter) throws {
        (index, self.meter) = (version.index, meter)
        if let vector = query.vector(named: name) {
            source = .distance(vector)
            return
        }
        guard let field = index.definition.number(of: name) else {
            throw SearchError("Property \(name.quoted) not loaded nor in schema")
        }
        source =
            switch index.definition.fields[field].kind {
            case .vector: throw SearchError("SORTBY cannot use a VECTOR field")
            case .numeric: .number(field: field)
            case .geo: .longitude(field: field)
            case .text, .tag: .text(field: field, RowLoader(field: field, version, meter))
            }
    }

    var numericField: Int? { if case .number(let field) = source { field } else { nil } }

    /// - Returns: nil if only the document has the value.
    func value(in record: Record) -> Value? {
        switch source {
        case .distance(let vector):
            return vector.distance(to: record, meter).map(Value.number) ?? .null
        case .number(let field):
            return record[field].body.isEmpty ? .null : .number(record[field].number(0))
        case .longitude(let field):
            return record[field].body.isEmpty ? .null : .number(record[field].number(1))
        case .text(let field, _):
            let section: Section = record[field]
            guard !section.body.isEmpty else { return .null }
            // The steps of a replicated query must not depend on what this member's record has kept.
            if meter.isReplicated ? section.mayCutSortText : section.isSortTextCut { return nil }
            let text: [UInt8] =
                section.sortText?.array
                ?? section.terms.first.map { index.fields[field].vocabulary.terms[$0] } ?? []
            meter.charge(4 + text.count / 16)
            return .text(text)
        }
    }

    /// Whether the start of a text in its record proves that it comes after a value.
    func follows(_ value: Value, in record: Record, isDescending: Bool) -> Bool {
        guard case .text(let field, _) = source, case .text(let other) = value,
            let start = record[field].sortText?.array, !other.starts(with: start)
        else { return false }
        return start.lexicographicallyPrecedes(other) == isDescending
    }

    /// - Returns: nil if the slice has ended first.
    func load(_ hit: Hit, _ documents: DocumentSource) throws -> Value? {
        guard case .text(let field, let loader) = source else { return .null }
        guard let row = try loader.load(hit, documents) else { return nil }
        let text: [UInt8] = index.definition.fields[field].sortText(
            of: row.fields.first?.value.bytes ?? [], index.rules)
        meter.charge(64 + text.conversionSteps)
        return .text(text)
    }
}
