// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// Reads the addresses in settings: `HOST:PORT`, or a URL that says no more than that.
struct AddressReader {
    /// Whether TLS is configured, which a scheme such as `rediss://` promises.
    let hasTLS: Bool

    private static let plainSchemes = ["tcp", "redis", "valkey", "http"]
    private static let secureSchemes = ["tls", "rediss", "valkeys", "https"]

    /// An address to listen on. Looks up the host, which may block.
    func listening(_ setting: Setting) throws(OptionsError) -> SocketAddress {
        let text = try hostAndPort(setting.value, in: setting)
        do throws(AddressError) {
            return try SocketAddress(parsing: text)
        } catch {
            var failure = setting.error("\(error)")
            if case .unresolvableHost = error { failure.isTemporary = true }
            throw failure
        }
    }

    /// An address as `HOST:PORT`. The host is not looked up.
    func hostAndPort(_ written: String, in setting: Setting) throws(OptionsError) -> String {
        let (scheme, text) = try Self.authority(of: written, in: setting)
        if let scheme, Self.secureSchemes.contains(scheme), !hasTLS {
            throw setting.error(
                "\(scheme):// means TLS, which is not configured; set --tls-cert-file, or write \(text)"
            )
        }
        guard !text.contains(where: { $0 == "," || $0.isBlank }) else {
            throw setting.error(
                "invalid address \"\(text)\": expected one HOST:PORT, without spaces")
        }
        do throws(AddressError) { try SocketAddress.check(text) } catch {
            throw setting.error("\(error)")
        }
        if text.first != "[" { try Self.check(host: text.prefix { $0 != ":" }, in: setting) }
        return text
    }

    /// An address that others are given. The host is not looked up.
    func advertised(_ setting: Setting) throws(OptionsError) -> String {
        try hostAndPort(setting.value, in: setting)
    }

    /// Reads `HOST:PORT,HOST:PORT,…`.
    func list(_ setting: Setting) throws(OptionsError) -> [String] {
        try setting.list().map { item throws(OptionsError) in try hostAndPort(item, in: setting) }
    }

    /// Reads `1=HOST:PORT,2=HOST:PORT,…`.
    func members(_ setting: Setting) throws(OptionsError) -> [Peer] {
        var members: [Peer] = []
        for item in try setting.list() {
            let pair = item.split(separator: "=", maxSplits: 1)
            guard pair.count == 2, let number = UInt64(pair[0]), let id = MemberID(number) else {
                throw setting.error(
                    "invalid member \"\(item)\": expected ID=HOST:PORT with an ID from 1 to 65535")
            }
            let address = try hostAndPort(String(pair[1].insideQuotes ?? pair[1]), in: setting)
            if members.contains(where: { $0.id == id }) {
                throw setting.error("member \(id) is listed twice")
            }
            if members.contains(where: { $0.address == address }) {
                throw setting.error("two members have the address \(address)")
            }
            members.append(Peer(id: id, address: address))
        }
        guard members.count <= 9 else {
            throw setting.error("\(members.count) members are listed; the maximum is 9")
        }
        return members
    }

    /// Reads a list of host names. A scheme or a port is ignored, as it is when a request is checked.
    static func hostNames(_ setting: Setting) throws(OptionsError) -> [String] {
        try setting.list().map { item throws(OptionsError) in
            String(try authority(of: item, in: setting).text.prefix { $0 != ":" })
        }
    }

    /// Removes the scheme of a URL, and a path that means nothing.
    private static func authority(
        of written: String, in setting: Setting
    ) throws(OptionsError) -> (scheme: String?, text: String) {
        // The message must not repeat a password.
        guard !written.contains("@") else {
            throw setting.error(
                "an address cannot contain a user or a password; write HOST:PORT and use --password-file"
            )
        }
        let name = written.prefix { $0 != ":" }
        guard written[name.endIndex...].hasPrefix("://") else {
            return (nil, written.last == "/" ? String(written.dropLast()) : written)
        }
        let rest = written[name.endIndex...].dropFirst(3)
        let text = rest.prefix { $0 != "/" }
        guard (plainSchemes + secureSchemes).contains(name.lowercased()),
            ["", "/", "/0"].contains(rest[text.endIndex...])
        else { throw setting.error("unsupported URL \"\(written)\": expected HOST:PORT") }
        return (name.lowercased(), String(text))
    }

    /// Refuses a host that no DNS server will ever know, or that the resolver would misread.
    private static func check(host: Substring, in setting: Setting) throws(OptionsError) {
        guard host.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber) || "-_.".contains($0) })
        else {
            let advice =
                host == "*"
                ? "write 0.0.0.0 for every interface"
                : host.contains("$")
                    ? "kvd does not expand variables" : "expected a name or an IP address"
            throw setting.error("invalid host \"\(host)\": \(advice)")
        }
        guard host.allSatisfy({ $0.isNumber || $0 == "." }), host.contains(".") else { return }
        // The resolver reads 010 as octal, and 10.0.1 as 10.0.0.1.
        let parts = host.split(separator: ".", omittingEmptySubsequences: false)
        let areBytes = parts.allSatisfy { part in
            UInt8(part).map { $0 < 8 || part.first != "0" } ?? false
        }
        guard parts.count == 4, areBytes else {
            throw setting.error(
                "invalid IPv4 address \"\(host)\": expected four numbers from 0 to 255 without leading zeros"
            )
        }
    }
}
