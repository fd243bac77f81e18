// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// One attribute of an index.
struct Field {
    enum Kind {
        case text, tag, numeric, geo
        case vector(VectorFormat)

        var name: String {
            switch self {
            case .text: "TEXT"
            case .tag: "TAG"
            case .numeric: "NUMERIC"
            case .geo: "GEO"
            case .vector: "VECTOR"
            }
        }

        /// How a query uses such a field.
        var example: String {
            switch self {
            case .text: "@field:word"
            case .tag: "@field:{tag}"
            case .numeric: "@field:[min max]"
            case .geo: "@field:[longitude latitude radius unit]"
            case .vector: "=>[KNN count @field $vector]"
            }
        }
    }

    /// The field of a hash, or the path in a JSON document.
    let identifier: [UInt8]
    /// What queries call it.
    let name: [UInt8]
    /// One definition outlasts a change of the rules.
    private let paths: (release3: Path?, current: Path?)
    let kind: Kind
    private(set) var weight: Double = 1
    private(set) var separator: UInt8?
    private(set) var flags: Flags = []

    struct Flags: OptionSet {
        let rawValue: UInt8

        static var caseSensitive: Flags { Flags(rawValue: 1 << 0) }
        static var sortable: Flags { Flags(rawValue: 1 << 1) }
        static var unnormalized: Flags { Flags(rawValue: 1 << 2) }
        static var noStem: Flags { Flags(rawValue: 1 << 3) }
        static var indexEmpty: Flags { Flags(rawValue: 1 << 5) }
        static var indexMissing: Flags { Flags(rawValue: 1 << 6) }
        static var noIndex: Flags { Flags(rawValue: 1 << 7) }

        /// In the order of the bits. `WITHSUFFIXTRIE` is only a hint for speed.
        static let names: [String] = [
            "CASESENSITIVE", "SORTABLE", "UNF", "NOSTEM", "WITHSUFFIXTRIE", "INDEXEMPTY",
            "INDEXMISSING", "NOINDEX",
        ]

        var words: [String] {
            Self.names.indices.filter { rawValue >> $0 & 1 == 1 }.map { Self.names[$0] }
        }
    }

    var isText: Bool { if case .text = kind { true } else { false } }
    var isTag: Bool { if case .tag = kind { true } else { false } }
    var isNumeric: Bool { if case .numeric = kind { true } else { false } }

    /// How many bytes of its first value a document keeps for `SORTBY`. Other tags are sorted by their first tag.
    var sortBytes: Int {
        flags.contains(.sortable) ? SearchLimits.termBytes : isText ? 128 : 0
    }

    /// In a JSON index, `SORTABLE` implies `UNF`.
    var hasFoldedSortKey: Bool {
        (isText || isTag) && path(for: .release3) == nil
            && flags.intersection([.sortable, .unnormalized, .caseSensitive]) == .sortable
    }

    /// nil for a field of a hash.
    func path(for rules: SearchRules) -> Path? {
        // A data group can get a definition before it has the directory's machine version.
        rules == .release3 ? paths.release3 ?? paths.current : paths.current
    }

    private static func paths(_ text: ByteSpan, validUnder rules: SearchRules) throws -> (
        Path?, Path?
    ) {
        let path: Path = try Path(text, WorkMeter(), rules.forPaths)
        switch rules {
        case .release3: return (path, try? Path(text, WorkMeter(), .current))
        case .current: return (try? Path(text, WorkMeter(), .release3), path)
        }
    }

    init(from arguments: inout Arguments, isJSON: Bool, _ rules: SearchRules) throws {
        identifier = try arguments.next(for: "SCHEMA")
        name = arguments.take("AS") ? try arguments.next(for: "AS") : identifier
        paths =
            isJSON ? try identifier.withSpan { try Self.paths($0, validUnder: rules) } : (nil, nil)
        let type: [UInt8] = try arguments.next(for: "the field \(name.quoted)")
        switch type.keyword {
        case "TEXT": kind = .text
        case "TAG": (kind, separator) = (.tag, isJSON ? nil : UInt8(ascii: ","))
        case "NUMERIC": kind = .numeric
        case "GEO": kind = .geo
        case "VECTOR": kind = .vector(try VectorFormat(from: &arguments))
        default:
            throw SearchError(
                "the field \(name.quoted) has the type \(type.quoted), which is not supported; use TAG, NUMERIC, GEO, TEXT or VECTOR",
                .restricted
            )
        }
        while try takeOption(from: &arguments) {}
    }

    private mutating func takeOption(from arguments: inout Arguments) throws -> Bool {
        if isText, arguments.take("WEIGHT") {
            weight = try arguments.number(for: "WEIGHT", in: 0...1e9)
        } else if isTag, arguments.take("SEPARATOR") {
            let text: [UInt8] = try arguments.next(for: "SEPARATOR")
            guard text.count == 1 else {
                throw SearchError("SEPARATOR needs one byte, not \(text.quoted)")
            }
            separator = text[0]
        } else if isText, arguments.take("PHONETIC") {
            throw SearchError.unsupported([UInt8]("PHONETIC"), in: "a schema")
        } else if let bit = Flags.names.firstIndex(where: { arguments.take($0) }) {
            flags.insert(Flags(rawValue: 1 << bit))
        } else {
            return false
        }
        return true
    }
}
