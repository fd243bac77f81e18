// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Parses one HTTP/1.1 response incrementally (RFC 9112). It does no I/O.
struct ResponseParser {
    enum Event: Equatable {
        case head(HTTPClientResponse)
        case body([UInt8])
        case end
    }

    private enum State: Equatable {
        case status, headers, chunkSize, chunkEnd, trailers, untilClose, done
        case data(remaining: Int, isChunk: Bool)
    }

    /// The bound on consecutive bytes that are not part of the body.
    static let headerLimit: Int = 64 << 10

    private let isHeadRequest: Bool
    private var state: State = .status
    private var input: ArraySlice<UInt8> = []
    private var response: HTTPClientResponse = HTTPClientResponse(status: 0)
    private var headerBytes: Int = 0
    private var keepsAlive: Bool = true

    init(isHeadRequest: Bool = false) { self.isHeadRequest = isHeadRequest }

    /// True if the response is complete and the connection can carry another request.
    var allowsReuse: Bool { state == .done && keepsAlive && input.isEmpty }

    mutating func append(_ bytes: [UInt8]) {
        input = input.isEmpty ? bytes[...] : (Array(input) + bytes)[...]
    }

    /// Reports that the server closed the connection while ``next()`` needed input.
    mutating func endInput() throws(HTTPClientError) {
        guard state == .untilClose else {
            throw .connection("the server closed the connection before the end of its response")
        }
        state = .done
    }

    /// Returns the next event, or nil if it needs more input.
    mutating func next() throws(HTTPClientError) -> Event? {
        while true {
            switch state {
            case .status:
                guard let line = try takeLine() else { return nil }
                try parseStatus(line)
            case .headers:
                guard let line = try takeLine() else { return nil }
                if !line.isEmpty {
                    try parseHeader(line)
                } else if response.status < 200 {
                    state = .status
                } else {
                    state = try bodyState()
                    return .head(response)
                }
            case .chunkSize:
                guard let line = try takeLine() else { return nil }
                let size: Int = try Self.length(line.prefix { $0 != ";" }, radix: 16)
                state = size == 0 ? .trailers : .data(remaining: size, isChunk: true)
            case .chunkEnd:
                guard let line = try takeLine() else { return nil }
                guard line.isEmpty else { throw .invalidResponse("a chunk exceeds its size") }
                state = .chunkSize
            case .trailers:
                guard let line = try takeLine() else { return nil }
                if line.isEmpty { state = .done }
            case .data(remaining: 0, let isChunk): state = isChunk ? .chunkEnd : .done
            case .data(let remaining, let isChunk):
                let count: Int = min(remaining, input.count)
                state = .data(remaining: remaining - count, isChunk: isChunk)
                return takeBody(count)
            case .untilClose: return takeBody(input.count)
            case .done: return .end
            }
        }
    }

    private mutating func takeBody(_ count: Int) -> Event? {
        guard count > 0 else { return nil }
        headerBytes = 0
        defer { input = input.dropFirst(count) }
        return .body(Array(input.prefix(count)))
    }

    private mutating func takeLine() throws(HTTPClientError) -> Substring? {
        let line: ArraySlice<UInt8> = input.prefix { $0 != 0x0a }
        guard headerBytes + line.count <= Self.headerLimit else {
            throw .invalidResponse("the headers are larger than \(Self.headerLimit) bytes")
        }
        guard line.count < input.count else { return nil }
        headerBytes += line.count + 1
        input = input.dropFirst(line.count + 1)
        return Substring(decoding: line.last == 0x0d ? line.dropLast() : line, as: UTF8.self)
    }

    private mutating func parseStatus(_ line: Substring) throws(HTTPClientError) {
        let words: [Substring] = line.split(separator: " ", maxSplits: 2)
        guard words.count >= 2, words[0] == "HTTP/1.1" || words[0] == "HTTP/1.0",
            let status = Int(words[1]), (100...599).contains(status)
        else { throw .invalidResponse("it does not start with a status line") }
        keepsAlive = words[0] == "HTTP/1.1"
        response = HTTPClientResponse(status: status)
        state = .headers
    }

    private mutating func parseHeader(_ line: Substring) throws(HTTPClientError) {
        guard let colon = line.firstIndex(of: ":"), !line[..<colon].contains(where: \.isWhitespace)
        else { throw .invalidResponse("a header has no valid name") }
        let name: String = line[..<colon].lowercased()
        let value: String = String(line[colon...].dropFirst().withoutBlankEnds)
        response.headers[name] = response.headers[name].map { "\($0), \(value)" } ?? value
    }

    private mutating func bodyState() throws(HTTPClientError) -> State {
        let options: [Substring] = response.headers["connection", default: ""].lowercased().split(
            separator: ",")
        if options.contains(where: { $0.withoutBlankEnds == "close" }) { keepsAlive = false }
        if isHeadRequest || response.status == 204 || response.status == 304 { return .done }
        if let encoding = response.headers["transfer-encoding"] {
            guard encoding.lowercased() == "chunked" else {
                throw .invalidResponse("its transfer encoding is not supported")
            }
            if response.headers["content-length"] != nil { keepsAlive = false }
            return .chunkSize
        }
        if let length = response.headers["content-length"] {
            return .data(remaining: try Self.length(length[...], radix: 10), isChunk: false)
        }
        keepsAlive = false
        return .untilClose
    }

    private static func length(_ text: Substring, radix: Int) throws(HTTPClientError) -> Int {
        let digits: Substring = text.withoutBlankEnds
        guard digits.allSatisfy(\.isHexDigit), let length = Int(digits, radix: radix) else {
            throw .invalidResponse("a content length or chunk size is not a valid number")
        }
        return length
    }
}
