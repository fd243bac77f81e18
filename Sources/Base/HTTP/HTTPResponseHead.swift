// SPDX-License-Identifier: Apache-2.0

/// Everything that stands before the body of a response.
public struct HTTPResponseHead: Sendable, Equatable {
    /// How the request ended.
    public var status: HTTPStatus
    /// How many bytes the body has; nil if the status allows none.
    public var length: Int?
    /// Whether the connection ends with the response.
    public var closes = false
    /// Further fields, in their order.
    public var fields: [(name: String, value: String)] = []

    /// Creates a head.
    public init(_ status: HTTPStatus, length: Int?) {
        self.status = status
        self.length = length
    }

    /// Tells a client that waits with its body to send it.
    public static let goOn = Array("HTTP/1.1 100 Continue\r\n\r\n".utf8)

    /// Fields as they travel: for those that many responses have.
    public static func lines(_ fields: [(name: String, value: String)]) -> [UInt8] {
        fields.reduce(into: []) { append($1.name, $1.value, to: &$0) }
    }

    /// Appends the head as it travels, the empty line included.
    /// - Parameters:
    ///   - out: Keeps what it has.
    ///   - lines: Fields that come first, made by ``lines(_:)``.
    public func append(to out: inout [UInt8], beginningWith lines: [UInt8] = []) {
        out +=
            (status == .ok
            ? "HTTP/1.1 200 OK\r\n" : "HTTP/1.1 \(status.rawValue) \(status.reason)\r\n").utf8
        out += lines
        for field in fields { Self.append(field.name, field.value, to: &out) }
        if let length { Self.append("Content-Length", String(length), to: &out) }
        if closes { Self.append("Connection", "close", to: &out) }
        out += "\r\n".utf8
    }

    /// Appends a field; what would end its line becomes a space.
    private static func append(_ name: String, _ value: String, to out: inout [UInt8]) {
        var (name, value) = (name, value)
        out.append(addingCapacity: name.utf8.count + value.utf8.count + 4) { line in
            name.withUTF8 { for place in 0..<$0.count { unsafe line.append($0[place]) } }
            line.append(ASCII.colon)
            line.append(ASCII.space)
            value.withUTF8 {
                for place in 0..<$0.count {
                    let byte = unsafe $0[place]
                    line.append(ASCII.isFieldCharacter(byte) ? byte : ASCII.space)
                }
            }
            line.append(ASCII.carriageReturn)
            line.append(ASCII.lineFeed)
        }
    }

    /// Whether two heads are the same byte by byte.
    public static func == (a: HTTPResponseHead, b: HTTPResponseHead) -> Bool {
        a.status == b.status && a.length == b.length && a.closes == b.closes
            && a.fields.elementsEqual(b.fields, by: ==)
    }
}
