// SPDX-License-Identifier: Apache-2.0

/// Why bytes from a client are no request; the connection can't go on after it.
public enum HTTPError: Error, Sendable, Hashable, CustomStringConvertible {
    /// The first line is not METHOD, a path, HTTP/1.1, with one space between them.
    case malformedRequestLine
    /// The target is no path from the root, or has bytes that don't belong into one.
    case malformedTarget
    /// A line does not end in CR LF.
    case bareLineFeed
    /// A header field is not a name, a colon and printable text.
    case malformedField
    /// A field stands twice that may stand once.
    case repeatedField(String)
    /// An HTTP/1.1 request does not say whom it is for.
    case missingHost
    /// `Host` is not a name or an address with an optional port.
    case malformedHost
    /// `Transfer-Encoding` is empty or names a coding after `chunked`, so the body has no known end.
    case chunkedIsNotLast
    /// The length is no number.
    case malformedLength
    /// The body is said to be chunked and to have a length: two readers could end it at different places.
    case ambiguousLength
    /// A chunk is not a size, so many bytes, and an end of line.
    case malformedChunk
    /// The body is larger than the limit.
    case bodyTooLarge(limit: Int)
    /// The first line is longer than the limit.
    case targetTooLong(limit: Int)
    /// The head as a whole is longer than the limit, or has too many fields.
    case headTooLarge(limit: Int)
    /// The client expects something else than to be told to go on.
    case unknownExpectation
    /// Nobody here knows the method.
    case unknownMethod
    /// The body comes in another coding than `chunked`.
    case unknownCoding
    /// The client speaks neither HTTP/1.1 nor 1.0.
    case unknownVersion

    /// What the client is answered with.
    public var status: HTTPStatus {
        switch self {
        case .malformedRequestLine, .malformedTarget, .bareLineFeed, .malformedField,
            .repeatedField, .missingHost, .malformedHost, .chunkedIsNotLast, .malformedLength,
            .ambiguousLength, .malformedChunk:
            .badRequest
        case .bodyTooLarge: .contentTooLarge
        case .targetTooLong: .targetTooLong
        case .headTooLarge: .fieldsTooLarge
        case .unknownExpectation: .expectationFailed
        case .unknownMethod, .unknownCoding: .notImplemented
        case .unknownVersion: .versionNotSupported
        }
    }

    /// What is wrong, as a sentence part.
    public var description: String {
        switch self {
        case .malformedRequestLine: "invalid request line: expected METHOD /path HTTP/1.1"
        case .malformedTarget:
            "invalid request target: expected a percent-encoded path that starts with /, or an http URL"
        case .bareLineFeed: "a line of the request does not end in CR LF"
        case .malformedField: "invalid header: expected \"Name: value\" in printable characters"
        case .repeatedField(let name): "duplicate header \(name)"
        case .missingHost: "missing Host header"
        case .malformedHost: "invalid Host header: expected HOST or HOST:PORT"
        case .chunkedIsNotLast:
            "invalid Transfer-Encoding: expected chunked, once and as the last coding"
        case .malformedLength: "invalid Content-Length: expected a number"
        case .ambiguousLength: "Content-Length and Transfer-Encoding cannot be combined"
        case .malformedChunk: "invalid chunk: expected a size, that many bytes, and CR LF"
        case .bodyTooLarge(let limit): "the request body exceeds \(limit) bytes"
        case .targetTooLong(let limit): "the request line exceeds \(limit) bytes"
        case .headTooLarge(let limit): "the headers exceed \(limit) bytes or 100 fields"
        case .unknownExpectation: "unsupported Expect header: only 100-continue is supported"
        case .unknownMethod:
            "unsupported method: expected one of "
                + HTTPMethod.allCases.map(\.rawValue).joined(separator: ", ")
        case .unknownCoding: "unsupported Transfer-Encoding: only chunked is supported"
        case .unknownVersion: "unsupported version: expected HTTP/1.1 or HTTP/1.0"
        }
    }
}
