// SPDX-License-Identifier: Apache-2.0

/// The first line of a request (RFC 9112 §3).
struct RequestLine: Sendable {
    let method: HTTPMethod
    /// The position of the path and query, or of the `*` in `OPTIONS *`.
    let target: Range<Int>
    /// The position of the host and port, if the target is a whole URL.
    let authority: Range<Int>?
    /// True for HTTP/1.1 and later minor versions.
    let isVersion1_1: Bool

    init(_ bytes: Span<UInt8>, _ line: Range<Int>) throws(HTTPError) {
        guard let first = line.first(where: { bytes[$0] == ASCII.space }),
            let last = line.last(where: { bytes[$0] == ASCII.space }), first < last,
            (line.lowerBound..<first).allSatisfy({ ASCII.isTokenCharacter(bytes[$0]) })
        else { throw .malformedRequestLine }
        isVersion1_1 = try Self.minorVersion(bytes, last + 1..<line.upperBound) > 0
        let name: String = Self.text(bytes, line.lowerBound..<first)
        guard let method = name == "GET" ? .get : HTTPMethod(rawValue: name) else {
            throw .unknownMethod
        }
        self.method = method
        let whole: Range<Int> = first + 1..<last
        guard !whole.isEmpty,
            whole.allSatisfy({ bytes[$0] > 32 && bytes[$0] < 127 && bytes[$0] != UInt8(ascii: "#") }
            )
        else { throw .malformedTarget }
        let isPath: Bool = bytes[whole.lowerBound] == UInt8(ascii: "/")
        let isAsterisk: Bool = method == .options && Self.text(bytes, whole) == "*"
        authority = isPath || isAsterisk ? nil : try Self.authority(bytes, ofURL: whole)
        target = (authority?.upperBound ?? whole.lowerBound)..<last
    }

    private static func minorVersion(_ bytes: Span<UInt8>, _ range: Range<Int>) throws(HTTPError)
        -> Int
    {
        let start: Int = range.lowerBound
        guard range.count == 8, text(bytes, start..<start + 5) == "HTTP/",
            let major = ASCII.decimalDigit(bytes[start + 5]), bytes[start + 6] == UInt8(ascii: "."),
            let minor = ASCII.decimalDigit(bytes[start + 7])
        else { throw .malformedRequestLine }
        guard major == 1 else { throw .unknownVersion }
        return minor
    }

    private static func authority(_ bytes: Span<UInt8>, ofURL url: Range<Int>) throws(HTTPError)
        -> Range<Int>
    {
        let opening: String = text(bytes, url.prefix(8)).lowercased()
        guard let scheme = ["http://", "https://"].first(where: { opening.hasPrefix($0) }) else {
            throw .malformedTarget
        }
        let authority: Range<Int> = url.dropFirst(scheme.count).prefix {
            bytes[$0] != UInt8(ascii: "/") && bytes[$0] != UInt8(ascii: "?")
        }
        guard !authority.isEmpty, bytes[authority.lowerBound] != ASCII.colon,
            ASCII.isAuthority(ArraySlice(text(bytes, authority).utf8))
        else { throw .malformedTarget }
        return authority
    }

    private static func text(_ bytes: Span<UInt8>, _ range: Range<Int>) -> String {
        unsafe bytes.extracting(range).withUnsafeBufferPointer {
            unsafe String(decoding: $0, as: UTF8.self)
        }
    }
}
