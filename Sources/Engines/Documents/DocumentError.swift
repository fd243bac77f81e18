// SPDX-License-Identifier: Apache-2.0

/// Why a text, a path or a change was refused. Nothing has been changed.
package struct DocumentError: Error, Equatable {
    package enum Kind: Sendable {
        /// RedisJSON refuses the input too.
        case invalid
        /// The input is valid, but exceeds one of the ``DocumentLimits``.
        case tooLarge
        /// RedisJSON accepts the input. The error is reported like that of invalid input.
        case restricted
    }

    package let message: String
    package let kind: Kind

    init(_ message: String, _ kind: Kind = .invalid) { (self.message, self.kind) = (message, kind) }

    init(limit message: String) { self.init(message, .tooLarge) }

    /// - Parameters:
    ///   - subject: What is being read, such as "JSON".
    ///   - offset: The index of the byte. Messages count from 1.
    init(in subject: String, at offset: Int, _ problem: String, _ kind: Kind = .invalid) {
        self.init("invalid \(subject) at byte \(offset + 1): \(problem)", kind)
    }

    static var tooDeep: DocumentError {
        DocumentError(limit: "the document would exceed \(DocumentLimits.depth) levels of nesting")
    }

    package static var tooManyChanges: DocumentError {
        DocumentError(limit: "the command would change more than \(DocumentLimits.changes) values")
    }

    static var tooLarge: DocumentError {
        DocumentError(limit: "the document would exceed \(DocumentLimits.bytes) bytes")
    }
}

/// The bounds on documents and on the work with them. They decide which commands fail, so they are replicated behavior.
package enum DocumentLimits {
    /// Nested arrays and objects.
    package static var depth: Int { 128 }
    /// The bytes of all nodes of a document. Its compact text is never longer.
    package static var bytes: Int { 32 << 20 }
    package static var numberBytes: Int { 1024 }
    package static var pathBytes: Int { 16 << 10 }
    /// Nested filters, parentheses and negations in a path, and groups in a regular expression.
    package static var pathDepth: Int { 16 }
    /// The values that a path selects, together with those that it passes through.
    package static var locations: Int { 1 << 21 }
    /// The places that one command changes in a document.
    package static var changes: Int { 1 << 18 }
    /// The steps of one ``WorkMeter``.
    package static var steps: Int { 1 << 25 }
}
