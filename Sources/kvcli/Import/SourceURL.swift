// SPDX-License-Identifier: Apache-2.0

import KVClient
import SwiftRaftPlatform

/// The Redis to import from: `redis[s]://[USER[:PASSWORD]@]HOST[:PORT]`.
///
/// Unlike in a client's endpoint, a login without a colon is a user, whose password can come from the environment.
struct SourceURL: Equatable {
    let usesTLS: Bool
    /// `HOST:PORT`.
    let address: String
    let user: String
    let password: [UInt8]?

    /// Returns nil if the text has another scheme, no host, a database or options.
    init?(_ text: String) {
        let scheme: Substring = text.prefix { $0 != ":" }
        guard scheme == "redis" || scheme == "rediss", text.hasPrefix("\(scheme)://") else {
            return nil
        }
        var rest: Substring = text.dropFirst(scheme.count + 3)
        if rest.hasSuffix("/") { rest.removeLast() }
        guard !rest.contains(where: { "/?#".contains($0) }) else { return nil }
        var login: [[UInt8]] = []
        if let at = rest.lastIndex(of: "@") {
            login = rest[..<at].split(
                separator: ":", maxSplits: 1, omittingEmptySubsequences: false
            )
            .map { EndpointList.percentDecoded($0) ?? Array($0.utf8) }
            rest = rest[at...].dropFirst()
        }
        if rest.hasSuffix(":") { rest.removeLast() }
        // The zone of an IPv6 address follows `%25`.
        if let bytes = EndpointList.percentDecoded(rest) {
            rest = String(decoding: bytes, as: UTF8.self)[...]
        }
        let hasPort: Bool = rest.contains(":") && !rest.hasSuffix("]")
        let address: String = hasPort ? String(rest) : "\(rest):6379"
        do throws(AddressError) { try SocketAddress.check(address) } catch { return nil }
        let name: [UInt8] = login.first ?? []
        self.usesTLS = scheme == "rediss"
        self.address = address
        self.user = name.isEmpty ? "default" : String(decoding: name, as: UTF8.self)
        self.password = login.dropFirst().first
    }
}
