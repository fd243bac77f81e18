// SPDX-License-Identifier: Apache-2.0

/// Why a definition or a query was refused, or why a document was not indexed.
package struct SearchError: Error, Equatable {
    package enum Kind: Sendable {
        /// RediSearch refuses the input too.
        case invalid
        /// The input is valid, but exceeds one of the ``SearchLimits``.
        case tooLarge
        /// RediSearch accepts the input. The error is reported like that of invalid input.
        case restricted
    }

    package let message: String
    package let kind: Kind

    init(_ message: String, _ kind: Kind = .invalid) { (self.message, self.kind) = (message, kind) }

    init(limit message: String) { self.init(message, .tooLarge) }

    /// Clients look for the first two words.
    init(at offset: Int, _ problem: String, _ kind: Kind = .invalid) {
        self.init("Syntax error at offset \(offset): \(problem)", kind)
    }

    /// The word may be an option of RediSearch that kvd lacks.
    static func unsupported(_ word: [UInt8], in place: String) -> SearchError {
        SearchError("\(word.quoted) is not supported in \(place)", .restricted)
    }

    static var tooMuchWork: SearchError {
        SearchError(limit: "the query exceeds its limit on work or its TIMEOUT; make it narrower")
    }

    static var tooMuchData: SearchError {
        SearchError(
            limit:
                "the query would hold more than \(SearchLimits.heldBytes) bytes; make it narrower"
        )
    }
}

/// The bounds on indexes and queries. They decide which commands fail, so they are replicated behavior.
package enum SearchLimits {
    package static var indexes: Int { 1024 }
    /// The bytes of all definitions and aliases.
    package static var catalogBytes: Int { 1 << 20 }
    package static var prefixes: Int { 16 }
    /// The prefixes of all indexes that one key can have. It bounds the memory that one write can add.
    package static var overlap: Int { 32 }
    /// The fields of a schema, and those that a query returns.
    package static var fields: Int { 1024 }
    package static var dimensions: Int { 32_768 }
    /// A longer word or tag is not indexed.
    package static var termBytes: Int { 4096 }
    /// The bytes of the values that one index takes from one document.
    package static var documentBytes: Int { 1 << 20 }
    /// The steps of one index's paths in one JSON document.
    package static var pathSteps: Int { 1 << 20 }
    /// The arguments of a command, each with 32 bytes for itself, and the parameters as often as they are used.
    package static var requestBytes: Int { 4 << 20 }
    package static var queryBytes: Int { 256 << 10 }
    /// The conditions of a query, or the operations of an aggregation. A word counts once for each field.
    package static var conditions: Int { 8192 }
    package static var depth: Int { 64 }
    /// The terms that the patterns of one query expand to.
    package static var expansions: Int { 1 << 18 }
    /// The results that a query sorts.
    package static var results: Int { 1_000_000 }
    /// The hits that each search of `FT.HYBRID` contributes.
    package static var hybridWindow: Int { 1 << 14 }
    /// The memory of the results and the groups of one query.
    package static var heldBytes: Int { 256 << 20 }
    /// The steps of one query. A step takes about 20 ns.
    package static var steps: Int { 1 << 28 }
    /// The steps for one candidate. They run without a pause.
    package static var unslicedSteps: Int { 1 << 23 }
}

extension [UInt8] {
    init(_ text: String) { self.init(text.utf8) }

    var string: String { String(decoding: self, as: UTF8.self) }

    /// The start of a user's text, for a message.
    package var quoted: String {
        "'" + prefix(64).map { $0 < 0x20 || $0 == 0x7F ? 0x20 : $0 }.string + "'"
    }

    /// The text with capital ASCII letters, if it is short enough to be a keyword.
    var keyword: String { count > 32 ? "" : map { $0 &- 0x61 < 26 ? $0 - 0x20 : $0 }.string }

    /// The number that the whole text spells; nil for NaN.
    var number: Double? {
        guard count <= 512, !contains(0), let number = Double(string), !number.isNaN else {
            return nil
        }
        return number
    }

    var trimmed: [UInt8] {
        guard let start = firstIndex(where: { $0 > 0x20 }),
            let end = lastIndex(where: { $0 > 0x20 })
        else { return [] }
        return end - start + 1 == count ? self : Array(self[start...end])
    }
}
