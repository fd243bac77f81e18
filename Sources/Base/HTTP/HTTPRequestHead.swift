// SPDX-License-Identifier: Apache-2.0

/// Everything that stands before a request's body.
public struct HTTPRequestHead: Sendable, Equatable {
    /// What is to be done.
    public let method: HTTPMethod
    /// How long the body will be.
    public let body: Body
    /// Whether the client may send another request on the connection.
    public let keepsAlive: Bool
    /// Whether the client waits for a sign before it sends the body.
    public let expectsContinue: Bool

    /// Whether the client understands a response in chunks: it speaks HTTP/1.1.
    public let takesChunks: Bool

    /// How long a body is.
    public enum Body: Sendable, Equatable {
        /// So many bytes, 0 or more.
        case length(Int)
        /// It says so piece by piece.
        case chunked
    }

    /// A header field, by where its parts lie.
    struct Field: Sendable, Equatable {
        let name: Range<Int>
        let value: Range<Int>
    }

    private let bytes: [UInt8]
    private let targetRange: Range<Int>
    private let authority: Range<Int>?
    private let fields: [Field]

    init(
        method: HTTPMethod, body: Body, keepsAlive: Bool, expectsContinue: Bool,
        takesChunks: Bool, bytes: [UInt8],
        target: Range<Int>, authority: Range<Int>?, fields: [Field]
    ) {
        self.method = method
        self.body = body
        self.keepsAlive = keepsAlive
        self.expectsContinue = expectsContinue
        self.takesChunks = takesChunks
        self.bytes = bytes
        targetRange = target
        self.authority = authority
        self.fields = fields
    }

    /// What the request is about: a path from the root, and perhaps a query.
    public var target: HTTPTarget { HTTPTarget(bytes[targetRange]) }

    /// The host and port of the request. Those of a URL in the request line override `Host` (RFC 9112 §3.2.2).
    public var host: ArraySlice<UInt8>? { authority.map { bytes[$0] } ?? self["host"] }

    /// Whether any line of a header field lists a token.
    /// - Parameters:
    ///   - token: The token in lowercase.
    ///   - name: The field's name in lowercase.
    public func lists(_ token: StaticString, in name: StaticString) -> Bool {
        fields.contains { field in
            Self.matches(bytes[field.name], name)
                && ASCII.tokens(of: bytes[field.value]).contains { Self.matches($0, token) }
        }
    }

    /// The value of a header field, whose name is given in small letters; nil if it is not there.
    public subscript(name: StaticString) -> ArraySlice<UInt8>? {
        for field in fields where field.name.count == name.utf8CodeUnitCount {
            if Self.matches(bytes[field.name], name) { return bytes[field.value] }
        }
        return nil
    }

    /// Whether text is a word that is given in small letters, in any case.
    static func matches(_ text: some Collection<UInt8>, _ word: StaticString) -> Bool {
        guard text.count == word.utf8CodeUnitCount else { return false }
        var offset = 0
        for byte in text {
            let small = byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z") ? byte | 0x20 : byte
            guard unsafe small == word.utf8Start[offset] else { return false }
            offset += 1
        }
        return true
    }
}
