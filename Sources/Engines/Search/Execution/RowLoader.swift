// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// Reads the values that a query returns from the documents.
final class RowLoader {
    private enum Source {
        case key, score
        case distance(VectorQuery)
        case field([UInt8], isNumeric: Bool)
        case foldedField([UInt8])
        case path(Path)
        case wholeHash
    }

    private var columns: [(name: [UInt8], source: Source)] = []
    /// The columns that records may have, by name. Only looked up.
    private var indexedValues: [[UInt8]: IndexedValue] = [:]
    /// The same in the order of the columns.
    private lazy var indexedColumns: [IndexedValue?] = columns.map { indexedValues[$0.name] }
    /// The length of the longest value, and of all values of one document.
    private static var maximumBytes: Int { 64 << 20 }

    private let version: IndexVersion
    private var index: SearchIndex { version.index }
    private let meter: SearchMeter
    /// The meter of the document that is being read.
    private var pathMeter: WorkMeter = WorkMeter()
    private var paused: Sliced<Row>?

    init(_ request: SearchRequest, _ query: Query, _ version: IndexVersion, _ meter: SearchMeter)
        throws
    {
        (self.version, self.meter) = (version, meter)
        if request.isAggregation || request.returnsDocument {
            for vector in query.vectors {
                if let alias = vector.alias { columns.append((alias, .distance(vector))) }
            }
        }
        if request.isAggregation, request.hasScores { columns.append(([UInt8]("__score"), .score)) }
        var names: Set<[UInt8]> = Set(columns.map(\.name) + (request.hybrid?.properties ?? []))
        let isCurrent: Bool = request.rules != .release3
        if isCurrent, request.returnsDocument, let name = request.sort?.field,
            let number = index.definition.number(of: name)
        {
            add(
                field: number, as: name,
                isSortKey: index.definition.fields[number].identifier != name)
        }
        for column in request.columns where names.insert(column.name).inserted {
            meter.charge(16 + column.source.count + column.name.count)
            try add(column.source, as: column.name, query)
        }
        for name in request.plan?.inputs ?? [] where names.insert(name).inserted {
            if isCurrent, !request.returnsDocument, let number = index.definition.number(of: name) {
                add(field: number, as: name, isSortKey: true)
            } else if index.definition.number(of: name) != nil || name.string == "__key" {
                try add(name, as: name, query)
            } else if !request.returnsDocument {
                throw SearchError("Property \(name.quoted) not loaded nor in schema")
            }
        }
        guard request.returnsDocument else { return }
        columns.append(([UInt8]("$"), index.definition.isJSON ? .path(.root) : .wholeHash))
    }

    /// Reads one field of the schema.
    init(field number: Int, _ version: IndexVersion, _ meter: SearchMeter) {
        (self.version, self.meter) = (version, meter)
        add(field: number, as: [])
    }

    /// Reads only some of the properties of another loader.
    init(_ names: Set<[UInt8]>, of other: RowLoader) {
        (version, meter, indexedValues) = (other.version, other.meter, other.indexedValues)
        let hasAll: Bool = names.isSubset(of: other.columns.map(\.name))
        columns = other.columns.filter {
            if case .wholeHash = $0.source, !hasAll { true } else { names.contains($0.name) }
        }
    }

    func indexedValue(named name: [UInt8]) -> IndexedValue? { indexedValues[name] }

    /// - Parameter isSortKey: True where RediSearch shows its sortable copy of a value, whose case is folded.
    private func add(field number: Int, as name: [UInt8], isSortKey: Bool = false) {
        let field: Field = index.definition.fields[number]
        if isSortKey, field.hasFoldedSortKey {
            indexedValues[name] = IndexedValue(field: number, of: index, isFolded: true)
            return columns.append((name, .foldedField(field.identifier)))
        }
        columns.append(
            (
                name,
                field.path(for: index.rules).map(Source.path)
                    ?? .field(field.identifier, isNumeric: field.isNumeric)
            ))
        indexedValues[name] = IndexedValue(field: number, of: index)
    }

    private func add(_ text: [UInt8], as name: [UInt8], _ query: Query) throws {
        if let vector = query.vector(named: text) {
            columns.append((name, .distance(vector)))
        } else if text == [UInt8]("__key") {
            columns.append((name, .key))
        } else if let number = index.definition.number(of: text) {
            add(field: number, as: name)
        } else if !index.definition.isJSON {
            columns.append((name, .field(text, isNumeric: false)))
        } else if text.first == UInt8(ascii: "$") {
            guard meter.affords(8 * text.count) else { throw SearchError.tooMuchWork }
            columns.append(
                (name, .path(try text.withSpan { try Path($0, pathMeter, index.rules.forPaths) })))
        }
    }

    /// False if the index has all values.
    var needsDocuments: Bool {
        columns.contains {
            switch $0.source {
            case .key, .score, .distance: false
            case .field, .foldedField, .path, .wholeHash: true
            }
        }
    }

    /// - Returns: nil if the slice has ended first. The next call must then be for the same hit.
    func load(_ keyless: Hit, _ source: DocumentSource) throws -> Row? {
        guard paused == nil else {
            let row: Row? = try slice { try paused?.resume() }
            if row != nil { paused = nil }
            return row
        }
        let record: Record = version[Int(keyless.id)]
        if !meter.isReplicated, let row = read(keyless, from: record) { return row }
        var hit: Hit = keyless
        if hit.key.isEmpty { hit.key = record.key.array }
        guard case .found(let content) = needsDocuments ? source(hit.key) : .found(nil) else {
            return nil
        }
        meter.charge(40 + hit.key.count / 16)
        pathMeter = WorkMeter()
        return try slice {
            let work: Sliced<Row> = try read(hit, content)
            if work.value == nil { paused = work }
            return work.value
        }
    }

    /// - Returns: nil unless the record has all values.
    private func read(_ hit: Hit, from record: Record) -> Row? {
        var row: Row = Row(hit: hit)
        for (number, column) in indexedColumns.enumerated() {
            guard let value = column?.read(from: record) else { return nil }
            if value != .null { row.fields.append((columns[number].name, value)) }
        }
        meter.charge(8 + 4 * columns.count)
        return row
    }

    private func slice(_ body: () throws -> Row?) rethrows -> Row? {
        var steps: Int = max(64, meter.stepsLeft / 2)
        let before: Int = pathMeter.total
        defer { meter.charge(sliced: 2 * (pathMeter.total - before)) }
        return try pathMeter.slice(&steps, body)
    }

    private func read(_ hit: Hit, _ content: Content?) throws -> Sliced<Row> {
        var (row, bytes): (Row, Int) = (Row(hit: hit), 0)
        let pathMeter: WorkMeter = pathMeter
        func add(_ name: [UInt8], _ value: Value) throws {
            guard value != .null else { return }
            bytes += name.count + value.byteCount
            guard bytes <= Self.maximumBytes else { throw SearchError.tooMuchData }
            pathMeter.charge(4 + value.byteCount / 256)
            row.fields.append((name, value))
        }
        // These cannot pause, so they all belong to the step that begins the document.
        let distances: [Double?] = columns.map {
            guard case .distance(let vector) = $0.source else { return nil }
            return vector.distance(to: version[Int(hit.id)], meter)
        }
        return try pathMeter.forEach(columns.indices) { [self] number in
            let (name, source): ([UInt8], Source) = columns[number]
            switch (source, content) {
            case (.key, _): try add(name, .text(hit.key))
            case (.score, _): try add(name, .number(hit.score))
            case (.distance, _): try add(name, distances[number].map(Value.number) ?? .null)
            case (.field(let field, let isNumeric), .hash(let hash)):
                guard let text = field.withSpan(hash.value).map([UInt8].init(span:)) else { break }
                try add(
                    name, (isNumeric ? text.number : nil).map { .numeral($0, text) } ?? .text(text))
            case (.foldedField(let field), .hash(let hash)):
                guard let text = field.withSpan(hash.value).map([UInt8].init(span:)) else { break }
                pathMeter.charge(text.conversionSteps / 2)
                try add(name, .text(index.rules.folded(text)))
            case (.path(let path), .json(let pages)):
                return try Self.value(at: path, in: Document(pages, pathMeter)).map {
                    try add(name, $0)
                }
            case (.wholeHash, .hash(let hash)):
                // The fields that an aggregation has loaded by name are not repeated.
                let known: Set<[UInt8]> = Set(row.fields.map(\.name))
                let count: Int = hash.count
                return try pathMeter.forEach(0..<(count + 15) / 16) { part in
                    var result: Result<Void, any Error> = .success(())
                    hash.visit(16 * part..<min(count, 16 * part + 16)) { field, value in
                        let name: [UInt8] = [UInt8](span: field)
                        guard case .success = result, !known.contains(name) else { return }
                        result = Result { try add(name, .text([UInt8](span: value))) }
                    }
                    return .done(try result.get())
                }
            case (.field, _), (.foldedField, _), (.path, _), (.wholeHash, _): break
            }
            return .done(())
        }.map { row }
    }

    /// The first value that a path selects. As in RediSearch, a string has no quotes, and a boolean is 1 or 0.
    private static func value(at path: Path, in document: Document) throws -> Sliced<Value> {
        let selector: PathSelector = PathSelector(document)
        return try selector.select(path).then { found in
            guard let match = found.first.map(selector.match) else { return .done(.null) }
            switch match.node.kind {
            case .null where !path.isRoot: return .done(.null)
            case .string where !path.isRoot: return .done(.text(StringText.decode(match.node.text)))
            case .boolean where !path.isRoot:
                return .done(.number(match.node.text.first == UInt8(ascii: "t") ? 1 : 0))
            case .integer, .number:
                let text: [UInt8] = [UInt8](span: match.node.text)
                let short: [UInt8] = text.suffix(2) == [0x2E, 0x30] ? text.dropLast(2) : text
                return .done(.numeral(Number(match.node)?.real ?? 0, short))
            case .null, .string, .boolean, .array, .object:
                let writer: TextWriter = TextWriter(limit: maximumBytes, document.meter)
                return try writer.write(match.index, of: document).map { .text(writer.text) }
            }
        }
    }
}
