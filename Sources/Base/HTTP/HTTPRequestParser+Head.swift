// SPDX-License-Identifier: Apache-2.0

extension HTTPRequestParser {
    /// Reads lines until the empty one.
    mutating func parseHead(_ bytes: Span<UInt8>) throws(HTTPError) -> Result {
        guard try skipEmptyLines(bytes) else { return .incomplete }
        while true {
            if let requestLine {
                let tooLarge = HTTPError.headTooLarge(limit: limits.maximumHeadBytes)
                let limit = limits.maximumHeadBytes - 2 - lineStart
                guard limit >= 0 else { throw tooLarge }
                guard let line = try nextLine(bytes, limit: limit, tooLarge) else {
                    return .incomplete
                }
                if line.isEmpty { return try endHead(bytes, requestLine) }
                guard fields.count < HTTPLimits.maximumFields else { throw tooLarge }
                fields.append(try Self.field(bytes, line))
            } else {
                let limit = limits.maximumLineBytes
                guard
                    let line = try nextLine(bytes, limit: limit, .targetTooLong(limit: limit))
                else { return .incomplete }
                requestLine = try RequestLine(bytes, line)
            }
        }
    }

    /// Skips the empty lines that some clients send after a body (RFC 9112 §2.2).
    /// - Returns: True if the request line has begun.
    private mutating func skipEmptyLines(_ bytes: Span<UInt8>) throws(HTTPError) -> Bool {
        while requestLine == nil {
            guard lineStart < bytes.count else { return false }
            if ASCII.isTokenCharacter(bytes[lineStart]) { break }
            // A client of another protocol may wait for a reply before it ends a line.
            guard bytes[lineStart] == ASCII.carriageReturn,
                lineStart < 2 * HTTPLimits.maximumEmptyLines
            else { throw .malformedRequestLine }
            guard try nextLine(bytes, limit: 0, .malformedRequestLine) != nil else { return false }
        }
        return true
    }

    static func field(
        _ bytes: Span<UInt8>, _ line: Range<Int>
    ) throws(HTTPError) -> HTTPRequestHead.Field {
        var colon = line.lowerBound
        while colon < line.upperBound, ASCII.isTokenCharacter(bytes[colon]) { colon += 1 }
        guard colon > line.lowerBound, colon < line.upperBound, bytes[colon] == ASCII.colon,
            (colon + 1..<line.upperBound).allSatisfy({ ASCII.isFieldCharacter(bytes[$0]) })
        else { throw .malformedField }
        var value = colon + 1..<line.upperBound
        while let first = value.first, bytes[first] == ASCII.space || bytes[first] == ASCII.tab {
            value = value.dropFirst()
        }
        while let last = value.last, bytes[last] == ASCII.space || bytes[last] == ASCII.tab {
            value = value.dropLast()
        }
        return HTTPRequestHead.Field(name: line.lowerBound..<colon, value: value)
    }

    /// Understands the fields that say how to read on.
    private mutating func endHead(
        _ bytes: Span<UInt8>, _ line: RequestLine
    ) throws(HTTPError) -> Result {
        let consumed = consumed()
        let copy = unsafe bytes.extracting(first: consumed).withUnsafeBufferPointer {
            unsafe Array($0)
        }
        var known = KnownFields()
        for field in fields { try known.take(copy[field.name], copy[field.value]) }
        guard known.hasHost || !line.isVersion1_1 else { throw .missingHost }
        if known.isChunked {
            // An old proxy before us would not know of chunks, and see other requests in the body.
            guard known.length == nil, line.isVersion1_1 else { throw .ambiguousLength }
            state = .chunkSize
            chunkedBytes = 0
        } else {
            let length = known.length ?? 0
            guard length <= limits.maximumBodyBytes else {
                throw .bodyTooLarge(limit: limits.maximumBodyBytes)
            }
            state = .body(length)
        }
        let head = HTTPRequestHead(
            method: line.method, body: known.isChunked ? .chunked : .length(known.length ?? 0),
            keepsAlive: line.isVersion1_1 && !known.closes,
            expectsContinue: line.isVersion1_1 && known.expectsContinue,
            takesChunks: line.isVersion1_1, bytes: copy,
            target: line.target, authority: line.authority, fields: fields)
        requestLine = nil
        fields.removeAll(keepingCapacity: true)
        return .head(head, consumed: consumed)
    }
}

/// What the fields say that every request may have.
private struct KnownFields {
    var length: Int?
    var isChunked = false
    var hasHost = false
    var closes = false
    var expectsContinue = false
    private var hasIdempotencyKey: Bool = false
    private var hasOrigin = false
    private var hasAuthorization = false

    mutating func take(_ name: ArraySlice<UInt8>, _ value: ArraySlice<UInt8>) throws(HTTPError) {
        func matches(_ text: ArraySlice<UInt8>, _ word: StaticString) -> Bool {
            HTTPRequestHead.matches(text, word)
        }
        if matches(name, "host") {
            try once(&hasHost, "Host")
            guard ASCII.isAuthority(value) else { throw .malformedHost }
        } else if matches(name, "idempotency-key") {
            try once(&hasIdempotencyKey, "Idempotency-Key")
        } else if matches(name, "origin") {
            try once(&hasOrigin, "Origin")
        } else if matches(name, "authorization") {
            try once(&hasAuthorization, "Authorization")
        } else if matches(name, "content-length") {
            guard length == nil else { throw .repeatedField("Content-Length") }
            length = try Self.number(value)
        } else if matches(name, "transfer-encoding") {
            try once(&isChunked, "Transfer-Encoding")
            let codings: [ArraySlice<UInt8>] = ASCII.tokens(of: value)
            guard !codings.isEmpty, !codings.dropLast().contains(where: { matches($0, "chunked") })
            else { throw .chunkedIsNotLast }
            guard matches(value, "chunked") else { throw .unknownCoding }
        } else if matches(name, "expect") {
            for expectation in ASCII.tokens(of: value) {
                guard matches(expectation, "100-continue") else { throw .unknownExpectation }
                expectsContinue = true
            }
        } else if matches(name, "connection") {
            if ASCII.tokens(of: value).contains(where: { matches($0, "close") }) { closes = true }
        }
    }

    private func once(_ isThere: inout Bool, _ name: String) throws(HTTPError) {
        guard !isThere else { throw .repeatedField(name) }
        isThere = true
    }

    private static func number(_ text: ArraySlice<UInt8>) throws(HTTPError) -> Int {
        guard !text.isEmpty, text.count <= 18,
            text.allSatisfy({ $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") })
        else { throw .malformedLength }
        return text.reduce(0) { 10 * $0 + Int($1) - 48 }
    }
}
