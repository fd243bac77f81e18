// SPDX-License-Identifier: Apache-2.0

/// A request with its whole body.
package struct HTTPClientRequest: Sendable {
    package var method: String
    /// The path and query, already percent-encoded.
    package var target: String
    /// The headers by lowercase name. The client sets `host` and `content-length`.
    package var headers: [String: String]
    package var body: [UInt8]

    package init(
        _ method: String, _ target: String, headers: [String: String] = [:], body: [UInt8] = []
    ) {
        self.method = method
        self.target = target
        self.headers = headers
        self.body = body
    }

    /// Encodes the request line and the headers.
    func head(for endpoint: HTTPEndpoint, proxy: HTTPProxy? = nil) throws(HTTPClientError)
        -> [UInt8]
    {
        guard Self.isWord(method), Self.isWord(target), target.hasPrefix("/") else {
            throw .invalidRequest("the method or target has a character that is not allowed")
        }
        var fields: [String: String] = headers
        fields["host"] = endpoint.authority
        let hasBody: Bool = !body.isEmpty || ["PUT", "POST", "PATCH"].contains(method)
        fields["content-length"] = hasBody ? String(body.count) : nil
        var origin: String = ""
        // Only the server sees the requests in a tunnel.
        if let proxy, !endpoint.usesTLS {
            (origin, fields["proxy-authorization"]) = (endpoint.description, proxy.authorization)
        }
        var text: String = "\(method) \(origin)\(target) HTTP/1.1\r\n"
        for (name, value) in fields.sorted(by: { $0.key < $1.key }) {
            guard Self.isWord(name), !name.contains(":"),
                value.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7f })
            else { throw .invalidRequest("a header has a character that is not allowed") }
            text += "\(name): \(value)\r\n"
        }
        return Array((text + "\r\n").utf8)
    }

    private static func isWord(_ text: String) -> Bool {
        !text.isEmpty && text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f }
    }
}

/// A response. Its body is empty if you read the body incrementally.
package struct HTTPClientResponse: Equatable, Sendable {
    package var status: Int
    /// The headers by lowercase name. The values of a repeated header are joined by commas.
    package var headers: [String: String] = [:]
    package var body: [UInt8] = []
}
