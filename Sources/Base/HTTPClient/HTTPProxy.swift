// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// A forward proxy. Plain requests go through it as they are, and TLS goes through a `CONNECT` tunnel.
package struct HTTPProxy: Hashable, Sendable, CustomStringConvertible {
    let endpoint: HTTPEndpoint
    /// The value of `Proxy-Authorization`.
    let authorization: String?

    /// Parses `[http://][USER:PASSWORD@]HOST[:PORT]`. The user and the password are percent-encoded.
    package init?(url: String) {
        var rest: Substring = url.dropFirst(url.lowercased().hasPrefix("http://") ? 7 : 0)
        if let at = rest.lastIndex(of: "@") {
            let encoded: String = String(rest[..<at].replacing("+", with: "%2B"))
            guard !encoded.contains("://"), let login = PercentEncoding.decodeFormValue(encoded)
            else { return nil }
            authorization =
                "Basic " + Base64.encode(Array((login.contains(":") ? login : login + ":").utf8))
            rest = rest[at...].dropFirst()
        } else {
            authorization = nil
        }
        guard let endpoint = HTTPEndpoint(url: "http://" + rest) else { return nil }
        self.endpoint = endpoint
    }

    /// It omits the password.
    package var description: String { endpoint.description }

    /// True if a list in the format of `NO_PROXY` names the server: by `*`, its host or a parent
    /// domain with an optional port, or an IPv4 network.
    package static func isBypassed(_ server: HTTPEndpoint, by list: String) -> Bool {
        list.lowercased().split { $0 == "," || $0.isWhitespace }.contains { entry in
            let name: Substring = entry.drop { $0 == "*" || $0 == "." }
            return entry == "*" || server.host == "[\(name)]" || network(name, has: server.host)
                || [server.host, server.address].contains { $0 == name || $0.hasSuffix(".\(name)") }
        }
    }

    /// The request for a tunnel to a server.
    func tunnelRequest(to server: HTTPEndpoint) -> [UInt8] {
        let login: String = authorization.map { "proxy-authorization: \($0)\r\n" } ?? ""
        return Array(
            "CONNECT \(server.address) HTTP/1.1\r\nhost: \(server.address)\r\n\(login)\r\n".utf8)
    }

    private static func network(_ text: Substring, has host: String) -> Bool {
        let parts: [Substring] = text.split(separator: "/")
        guard parts.count == 2, let length = Int(parts[1]), 0...32 ~= length,
            let network = HTTPEndpoint.ipv4Address(parts[0]),
            let address = HTTPEndpoint.ipv4Address(host[...])
        else { return false }
        return (network ^ address) >> (32 - length) == 0
    }
}
