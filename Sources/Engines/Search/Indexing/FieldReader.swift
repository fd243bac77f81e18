// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// What one field of one document adds to an index. It owns its bytes.
struct FieldValue {
    /// True if the record has these values already. The other properties are then empty.
    var isUnchanged: Bool = false
    /// nil if the document lacks the field.
    var header: Section.Header?
    /// The values of a text or a tag.
    var texts: [[UInt8]] = []
    /// The numbers, points or vectors, as a ``Section`` has them.
    var numbers: [UInt8] = []
}

/// Reads the fields of one document, within the limits on work and bytes.
struct FieldReader {
    private let content: Content
    private let index: SearchIndex
    private let meter: WorkMeter?
    private var (byteCount, changedBytes): (Int, Int) = (0, 0)
    /// The values of the current field as they are stored, and whether each is a JSON string.
    private var scalars: [(text: ByteSpan, isQuoted: Bool)] = []
    /// True if a query returns the first of them as the field's value.
    private var returnsFirst: Bool = true

    /// Up to this length, a record keeps a tag's or a number's spelling. Longer values get a digest.
    private static var shortValue: Int { 32 }
    /// Of a longer text, a record may keep only the start for `SORTBY`, unless it is `SORTABLE`.
    private static var shortText: Int { 64 }

    init(_ content: Content, for index: SearchIndex) {
        (self.content, self.index) = (content, index)
        meter = index.definition.isJSON ? WorkMeter() : nil
    }

    /// About how many microseconds the document has taken.
    var steps: Int {
        index.fields.count / 4 + byteCount / 4096 + changedBytes / 256 + (meter?.total ?? 0) / 32
    }

    /// - Parameter old: The record that the document has now.
    /// - Throws: If a value does not fit its field. The document is then not indexed.
    mutating func readAll(changing old: Record?) throws -> [FieldValue] {
        try index.definition.fields.indices.map { number in
            do {
                return try read(index.definition.fields[number], old?[number])
            } catch {
                let reason: String =
                    (error as? SearchError)?.message ?? (error as? DocumentError)?.message ?? ""
                throw SearchError("field \(index.definition.fields[number].name.quoted): \(reason)")
            }
        }
    }

    private mutating func read(_ field: Field, _ old: Section?) throws -> FieldValue {
        scalars.removeAll(keepingCapacity: true)
        let before: Int = byteCount
        guard try findScalars(of: field) else {
            return FieldValue(isUnchanged: old?.bytes.isEmpty == true)
        }
        let digest: UInt64? = byteCount - before > Self.shortValue ? digest() : nil
        var value: FieldValue = FieldValue(isUnchanged: digest != nil && digest == old?.digest)
        if !value.isUnchanged {
            changedBytes += byteCount - before + 32 * scalars.count
            value.header = Section.Header(digest: digest)
            if !scalars.isEmpty { try convert(field, into: &value) }
        }
        if case .vector(let format) = field.kind, meter == nil, byteCount > before {
            // Narrow types take more memory than their blobs.
            try count(max(0, 4 * format.dimensions - (byteCount - before)))
        }
        return value
    }

    private func digest() -> UInt64 {
        scalars.reduce(returnsFirst ? 1 : 0) {
            index.hash(RawBytes($1.text), after: $1.isQuoted ? ~$0 : $0)
        }
    }

    private mutating func count(_ bytes: Int) throws {
        guard bytes <= SearchLimits.documentBytes - byteCount else {
            throw SearchError(
                "the indexed values exceed \(SearchLimits.documentBytes) bytes", .restricted)
        }
        byteCount += bytes
    }

    // MARK: Finding values

    /// - Returns: False if the document lacks the field.
    private mutating func findScalars(of field: Field) throws -> Bool {
        switch content {
        case .hash(let hash):
            guard let span = field.identifier.withSpan({ hash.value(of: $0) }) else { return false }
            try count(span.count)
            scalars.append((span, false))
            return true
        case .json(let pages):
            guard let path = field.path(for: index.rules), let meter else { return false }
            let selector: PathSelector = PathSelector(Document(pages, meter))
            var steps: Int = SearchLimits.pathSteps - meter.total
            guard let found = try meter.slice(&steps, { try selector.select(path).value }) else {
                throw SearchError(
                    "the paths take more than \(SearchLimits.pathSteps) steps", .restricted)
            }
            for location in found {
                let match: Match = selector.match(at: location)
                let kind: Node.Kind = match.node.kind
                returnsFirst =
                    found.count == 1 && !path.isRoot
                    && (field.isNumeric ? kind == .integer || kind == .number : kind == .string)
                if kind != .null { try addScalars(at: match, in: selector.document, for: field) }
            }
            return !found.isEmpty
        }
    }

    /// Adds a scalar, or the elements of an array of scalars.
    private mutating func addScalars(at match: Match, in document: Document, for field: Field)
        throws
    {
        let (isArray, before): (Bool, Int) = (match.node.kind == .array, scalars.count)
        let format: VectorFormat? = if case .vector(let format) = field.kind { format } else { nil }
        try count(1)
        for index in match.index + (isArray ? 1 : 0)..<match.index + match.node.span {
            let node: Node = document.node(at: index)
            guard !node.kind.isContainer else {
                throw SearchError("an object or a nested array cannot be indexed")
            }
            try count(2 + node.text.count)
            guard format == nil || node.kind == .integer || node.kind == .number else {
                throw SearchError("a vector needs numbers")
            }
            if node.kind != .null { scalars.append((node.text, node.kind == .string)) }
        }
        if scalars.count > before { try format?.check(elementCount: scalars.count - before) }
    }

    // MARK: Converting values

    private func convert(_ field: Field, into value: inout FieldValue) throws {
        let texts: [[UInt8]] = scalars.map {
            $0.isQuoted ? StringText.decode($0.text) : RawBytes($0.text).array
        }
        let first: [UInt8] = texts[0]
        let keepsSpelling: Bool = returnsFirst && first.count <= Self.shortValue
        switch field.kind {
        case .text, .tag:
            value.texts = texts
            if field.sortBytes > 0 {
                let text: [UInt8] = field.sortText(of: first, index.rules)
                value.header?.sortText = text
                value.header?.mayCutSortText =
                    index.rules == .current && returnsFirst && text.count > Self.shortText
                    && !field.flags.contains(.sortable)
            }
            guard field.isTag, returnsFirst else { return }
            var offset: Int = 0
            if field.tag(in: first, at: &offset, index.rules) == first {
                value.header?.isVerbatim = true
            } else if keepsSpelling {
                value.header?.original = first
            }
        case .numeric:
            for text in texts where !text.isEmpty {
                guard let number = text.plainNumber ?? text.number else {
                    throw SearchError("\(text.quoted) is not a number")
                }
                value.numbers.append(bitsOf: number)
            }
            if returnsFirst, first.plainNumber != nil {
                value.header?.isVerbatim = true
            } else if keepsSpelling, meter == nil, !first.isEmpty {
                value.header?.original = first
            }
        case .geo:
            for text in texts where !text.isEmpty {
                let point: GeoPoint = try GeoPoint(text)
                value.numbers.append(bitsOf: point.latitude)
                value.numbers.append(bitsOf: point.longitude)
            }
        case .vector(let format) where meter == nil:
            if !first.isEmpty { value.numbers = try format.vector(fromBlob: first) }
        case .vector(let format):
            for start in stride(from: 0, to: texts.count, by: format.dimensions) {
                value.numbers += try format.vector(
                    from: texts[start..<start + format.dimensions].map {
                        Float($0.plainNumber ?? $0.number ?? .nan)
                    })
            }
        }
    }
}

extension [UInt8] {
    /// The number of a short decimal text, if a reply would spell that number in the same way.
    fileprivate var plainNumber: Double? {
        let start: Int = first == UInt8(ascii: "-") ? 1 : 0
        guard count > start, count <= 15 else { return nil }
        var (digits, divisor): (Int, Int?) = (0, nil)
        for index in start..<count {
            if self[index] == UInt8(ascii: "."), divisor == nil, index > start {
                divisor = 1
                continue
            }
            let followsZero: Bool = index > start && digits == 0 && divisor == nil
            guard self[index] &- 0x30 < 10, !followsZero else { return nil }
            (digits, divisor) = (10 * digits + Int(self[index] - 0x30), divisor.map { 10 * $0 })
        }
        if let divisor {
            guard divisor > 1, digits % 10 != 0, count <= 13, 1000 * digits >= divisor else {
                return nil
            }
        }
        guard digits > 0 || start == 0 else { return nil }
        return Double(start == 0 ? digits : -digits) / Double(divisor ?? 1)
    }
}
