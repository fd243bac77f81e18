// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftDocuments

/// The fields of a hash. The spans are valid until the hash changes.
package protocol HashContent {
    var count: Int { get }
    func value(of name: ByteSpan) -> ByteSpan?
    func visit(_ indexes: Range<Int>, _ body: (_ name: ByteSpan, _ value: ByteSpan) -> Void)
}

/// The value of a key that an index covers.
package enum Content {
    case hash(any HashContent)
    case json(any NodePages)
}

/// What one field of one document adds to an index.
enum FieldValue {
    case missing
    /// - Parameter terms: nil stands between two values.
    case terms([[UInt8]?], sortText: [UInt8])
    /// The words of a ``Record``.
    case words([UInt32])
}

/// Reads the fields of one document, within the limits on work and bytes.
struct FieldReader {
    private let content: Content
    private let definition: IndexDefinition
    private let meter: WorkMeter?
    private var byteCount: Int = 0

    init(_ content: Content, for definition: IndexDefinition) {
        (self.content, self.definition) = (content, definition)
        meter = definition.isJSON ? WorkMeter() : nil
    }

    /// About how many microseconds the document takes.
    var steps: Int { 1 + definition.fields.count + byteCount / 16 + (meter?.total ?? 0) / 32 }

    /// - Throws: If a value does not fit its field. The document is then not indexed.
    mutating func readAll() throws -> [FieldValue] {
        try definition.fields.map { field in
            do {
                return try read(field)
            } catch {
                let reason: String =
                    (error as? SearchError)?.message ?? (error as? DocumentError)?.message ?? ""
                throw SearchError("field \(field.name.quoted): \(reason)")
            }
        }
    }

    private mutating func read(_ field: Field) throws -> FieldValue {
        switch content {
        case .hash(let hash):
            guard let span = field.identifier.withSpan(hash.value) else { return .missing }
            try count(span.count)
            return try convert([[UInt8](span: span)], for: field)
        case .json(let pages):
            guard let path = field.path, let meter else { return .missing }
            let selector: PathSelector = PathSelector(Document(pages, meter))
            var steps: Int = SearchLimits.pathSteps - meter.total
            guard let found = try meter.slice(&steps, { try selector.select(path).value }) else {
                throw SearchError("the paths take more than \(SearchLimits.pathSteps) steps")
            }
            var (texts, vectors): ([[UInt8]], [UInt32]) = ([], [])
            for location in found {
                let match: Match = selector.match(at: location)
                guard match.node.kind != .null else { continue }
                if case .vector(let format) = field.kind {
                    vectors += try vector(at: match, in: selector.document, format)
                } else {
                    try forEachScalar(at: match, in: selector.document) { node in
                        guard node.kind != .null else { return }
                        let isString: Bool = node.kind == .string
                        texts.append(
                            isString ? StringText.decode(node.text) : .init(span: node.text))
                    }
                }
            }
            return vectors.isEmpty ? try convert(texts, for: field) : .words(vectors)
        }
    }

    /// Visits a scalar, or the elements of an array of scalars.
    private mutating func forEachScalar(
        at match: Match, in document: Document, _ body: (Node) throws -> Void
    ) throws {
        let isArray: Bool = match.node.kind == .array
        try count(1)
        for index in match.index + (isArray ? 1 : 0)..<match.index + match.node.span {
            let node: Node = document.node(at: index)
            guard !node.kind.isContainer else {
                throw SearchError("an object or a nested array cannot be indexed")
            }
            try count(2 + node.text.count)
            try body(node)
        }
    }

    private mutating func vector(at match: Match, in document: Document, _ format: VectorFormat)
        throws -> [UInt32]
    {
        var values: [Float] = []
        try forEachScalar(at: match, in: document) { node in
            guard let number = Number(node) else { throw SearchError("a vector needs numbers") }
            values.append(Float(number.real))
        }
        return values.isEmpty ? [] : try format.vector(from: values)
    }

    private mutating func count(_ bytes: Int) throws {
        guard bytes <= SearchLimits.documentBytes - byteCount else {
            throw SearchError("the indexed values exceed \(SearchLimits.documentBytes) bytes")
        }
        byteCount += bytes
    }

    private mutating func convert(_ texts: [[UInt8]], for field: Field) throws -> FieldValue {
        guard let first = texts.first else { return .missing }
        var words: [UInt32] = []
        switch field.kind {
        case .text, .tag:
            let start: [UInt8] = Array(first.prefix(field.sortBytes))
            let keepsCase: Bool = !field.flags.isDisjoint(with: [.unnormalized, .caseSensitive])
            return .terms(
                terms(of: texts, for: field),
                sortText: keepsCase ? start : SearchRules.current.folded(start))
        case .numeric:
            for text in texts where !text.isEmpty {
                guard let number = text.number else {
                    throw SearchError("\(text.quoted) is not a number")
                }
                words.append(number: number)
            }
        case .geo:
            for text in texts where !text.isEmpty {
                let point: GeoPoint = try GeoPoint(text)
                words.append(number: point.latitude)
                words.append(number: point.longitude)
            }
        case .vector(let format):
            words = first.isEmpty ? [] : try format.vector(fromBlob: first)
            // Narrow types take more memory than their blobs.
            try count(max(0, 4 * words.count - first.count))
        }
        return .words(words)
    }

    private func terms(of texts: [[UInt8]], for field: Field) -> [[UInt8]?] {
        var terms: [[UInt8]?] = []
        func add(_ term: [UInt8]) {
            guard term.count <= SearchLimits.termBytes,
                !term.isEmpty || field.flags.contains(.indexEmpty)
            else { return }
            let isKept: Bool = field.isText || field.flags.contains(.caseSensitive)
            terms.append(isKept ? term : SearchRules.current.folded(term))
        }
        for text in texts {
            if field.isText {
                if !terms.isEmpty { terms.append(nil) }
                if text.isEmpty { add([]) }
                for word in SearchRules.current.runs(in: text).joined() {
                    if !definition.stopWords(for: .current).contains(word) { add(word) }
                }
            } else if let separator = field.separator {
                guard text.contains(separator) else {
                    add(text.trimmed)
                    continue
                }
                for part in text.split(separator: separator, omittingEmptySubsequences: false) {
                    add(Array(part).trimmed)
                }
            } else {
                add(text)
            }
        }
        return terms
    }
}
