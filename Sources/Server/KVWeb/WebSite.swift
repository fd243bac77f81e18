// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTP

/// Who may speak to a member by HTTP: what a page in a browser can be made to send does nothing unless the page is ours.
///
/// A page from elsewhere gives itself away by its `Origin`. One that has its own name point at this machine (DNS
/// rebinding) does so by the `Host`: that must be an address, `localhost`, or a name that was allowed.
public struct WebSite: Sendable {
    /// Names by which the members may be called, in small letters.
    public var names: [String]
    /// Where the members' pages are, as `host:port`: each may speak to all.
    public var pages: [String]

    /// Creates a site.
    public init(names: [String] = [], pages: [String] = []) {
        self.names = names.map { $0.lowercased() }
        self.pages = pages
    }

    /// Why a request is refused whatever it asks for; nil if it isn't.
    /// - Parameter knownHost: One that need not be looked at again.
    func refusal(of head: HTTPRequestHead, knownHost: [UInt8]?) -> WebError? {
        var host: String? { head.host.map { String(decoding: $0, as: UTF8.self).lowercased() } }
        if head.host != knownHost?[...], let host, !knows(host) {
            return WebError(
                .misdirected, "FOREIGNHOST",
                "unknown host name \(host); use the member's IP address, or add the name to"
                    + " --http-names")
        }
        if let origin = Self.origin(of: head), !isOurs(origin, host: host) {
            return WebError(
                .forbidden, "FOREIGNORIGIN", "cross-origin requests from \(origin) are not allowed")
        }
        if Self.isEmbeddedElsewhere(head) {
            return WebError(
                .forbidden, "FOREIGNORIGIN", "cross-site requests are not allowed")
        }
        return nil
    }

    /// Whether another site asks for something of the API as a picture, a frame or a link: those come without `Origin`.
    private static func isEmbeddedElsewhere(_ head: HTTPRequestHead) -> Bool {
        guard let site = head["sec-fetch-site"], head["origin"] == nil else { return false }
        return head.target.path.starts(with: "/v1/".utf8)
            && !site.elementsEqual("same-origin".utf8) && !site.elementsEqual("none".utf8)
    }

    /// Where the page is from that has sent a request, if one has.
    static func origin(of head: HTTPRequestHead) -> String? {
        head["origin"].map { String(decoding: $0, as: UTF8.self) }
    }

    private func knows(_ host: String) -> Bool {
        let name = Self.name(of: host)
        return name == "localhost" || name.hasSuffix(".localhost") || Self.isAddress(name)
            || names.contains(name)
    }

    private func isOurs(_ origin: String, host: String?) -> Bool {
        guard let authority = Self.authority(of: origin) else { return false }
        // A page may be behind a proxy of its own, which keeps the name.
        return authority == host || pages.contains { Self.isSame($0, authority) }
    }

    /// `http://a:1` → `a:1`.
    private static func authority(of origin: String) -> String? {
        for scheme in ["http://", "https://"] where origin.hasPrefix(scheme) {
            return origin.dropFirst(scheme.count).lowercased()
        }
        return nil
    }

    /// Whether two authorities are the same, this machine being called by any of its names.
    private static func isSame(_ a: String, _ b: String) -> Bool {
        if a == b { return true }
        let names = (name(of: a), name(of: b))
        return isLoopback(names.0) && isLoopback(names.1)
            && a.dropFirst(names.0.utf8.count) == b.dropFirst(names.1.utf8.count)
    }

    private static func isLoopback(_ name: String) -> Bool {
        name == "localhost" || name == "[::1]" || name.hasPrefix("127.") && isAddress(name)
    }

    /// Without the port.
    private static func name(of host: String) -> String {
        if host.hasPrefix("["), let end = host.firstIndex(of: "]") { return String(host[...end]) }
        return String(host.prefix { $0 != ":" })
    }

    /// Whether a name is an address, which nobody can have point elsewhere.
    private static func isAddress(_ name: String) -> Bool {
        if name.hasPrefix("[") { return true }
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        return parts.count == 4 && parts.allSatisfy { UInt8($0) != nil }
    }
}
