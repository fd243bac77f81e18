// SPDX-License-Identifier: Apache-2.0

/// The scheme, host and port of a server.
package struct HTTPEndpoint: Hashable, Sendable, CustomStringConvertible {
    package let usesTLS: Bool
    /// A name, an IPv4 address, or an IPv6 address in brackets.
    package let host: String
    package let port: UInt16

    /// Parses `http[s]://HOST[:PORT]`. Returns nil for a URL with a user, a path or a query.
    package init?(url: String) {
        let text: String = url.lowercased()
        usesTLS = text.hasPrefix("https://")
        guard usesTLS || text.hasPrefix("http://") else { return nil }
        var rest: Substring = text.dropFirst(usesTLS ? 8 : 7)
        if rest.last == "/" { rest.removeLast() }
        if rest.last != "]", let colon = rest.lastIndex(of: ":") {
            guard let number = UInt16(rest[colon...].dropFirst()), number > 0 else { return nil }
            port = number
            rest = rest[..<colon]
        } else {
            port = usesTLS ? 443 : 80
        }
        host = String(rest)
        let isIPv6: Bool = rest.first == "[" && rest.last == "]"
        let name: Substring = isIPv6 ? rest.dropFirst().dropLast() : rest
        let allowed: String =
            isIPv6 ? "0123456789abcdef:." : "0123456789abcdefghijklmnopqrstuvwxyz.-_"
        guard !name.isEmpty, name.allSatisfy({ allowed.contains($0) }) else { return nil }
    }

    /// The value of the `Host` header, which omits the default port.
    package var authority: String { port == (usesTLS ? 443 : 80) ? host : address }

    package var description: String { (usesTLS ? "https://" : "http://") + authority }

    package var isLoopback: Bool {
        ["localhost", "[::1]"].contains(host) || Self.ipv4Address(host[...]).map { $0 >> 24 } == 127
    }

    var address: String { "\(host):\(port)" }

    static func ipv4Address(_ text: Substring) -> UInt32? {
        let parts: [Substring] = text.split(separator: ".", omittingEmptySubsequences: false)
        let bytes: [UInt8] = parts.compactMap { UInt8($0) }
        guard parts.count == 4, bytes.count == 4 else { return nil }
        return bytes.reduce(0) { $0 << 8 | UInt32($1) }
    }
}
