// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Endpoints as people write them: `host`, `host:port`, `[::1]:port`, `unix:PATH`, or a `redis://` or
/// `rediss://` URL, separated by commas, semicolons or white space.
package struct EndpointList: Sendable, Equatable {
    /// Why a text is not a list of endpoints.
    package struct Invalid: Error, Equatable {
        /// What is wrong and how to write it instead. It never contains a password.
        package let reason: String
    }

    /// Each endpoint as `HOST:PORT` or `unix:PATH`.
    package private(set) var addresses: [String] = []
    /// Whether the URLs ask for TLS.
    package private(set) var usesTLS = false
    /// The user in the URLs, if they name one.
    package private(set) var user: String?
    /// The password in the URLs, if they have one.
    package private(set) var password: [UInt8]?
    /// The database in the URLs, if they name one.
    private var database: Int?

    package init(parsing texts: [String]) throws(Invalid) {
        var hasPlainURL = false
        for text in texts {
            let entries = text.split { $0.isWhitespace || ",;\"'\u{feff}".contains($0) }
            for entry in entries {
                do throws(Invalid) {
                    let isTLS = try add(entry)
                    if isTLS == true { usesTLS = true }
                    if isTLS == false { hasPlainURL = true }
                } catch {
                    // The entry may be a part of a password that contains a separator.
                    guard text.contains("@") else { throw error }
                    throw Invalid(
                        reason:
                            "invalid endpoint URL: expected redis[s]://USER:PASSWORD@HOST[:PORT]"
                            + " with no options, the same login and database for all endpoints,"
                            + " and special characters percent-encoded")
                }
            }
        }
        if addresses.isEmpty { throw Invalid(reason: "no endpoint given: expected HOST:PORT") }
        if usesTLS, hasPlainURL {
            throw Invalid(reason: "the endpoints mix redis:// and rediss://: use one scheme")
        }
    }

    /// Applies what the URLs say to a client's options.
    package func configure(_ options: inout KVClient.Options) throws(Invalid) {
        // A client that was given only sockets may have no way to the members' ports.
        if addresses.allSatisfy({ SocketAddress.path(ofEndpoint: $0) != nil }) {
            options.findsMembers = false
        }
        if usesTLS, options.tls == nil { options.tls = .init() }
        guard user == nil || [user, "default"].contains(options.user),
            password == nil || options.password == nil || password == options.password
        else {
            throw Invalid(
                reason: "the login in the endpoint URL differs from the user or password that is"
                    + " also given: remove one of them")
        }
        guard database == nil || [0, database].contains(options.database) else {
            throw Invalid(
                reason:
                    "the database in the endpoint URL differs from the one that is also given: remove one of them"
            )
        }
        options.database = database ?? options.database
        options.user = user ?? options.user
        options.password = password ?? options.password
    }

    /// - Returns: Whether the entry's scheme asks for TLS; nil if it has no scheme.
    private mutating func add(_ entry: Substring) throws(Invalid) -> Bool? {
        func invalid(_ reason: String) -> Invalid {
            Invalid(reason: "invalid endpoint \"\(entry)\": \(reason)")
        }
        if let path = SocketAddress.path(ofEndpoint: entry) {
            guard let address = SocketAddress(path: path), !path.contains("?") else {
                throw invalid(
                    "expected unix:PATH, with at most \(SocketAddress.maximumPathBytes) bytes and no options"
                )
            }
            addresses.append(address.description)
            return nil
        }
        guard !entry.hasPrefix("/") else { throw invalid("for a Unix socket, write unix:PATH") }
        var rest = entry
        var isTLS: Bool?
        let scheme = rest.prefix { $0 != ":" }
        if rest.dropFirst(scheme.count).hasPrefix("://") {
            switch scheme.lowercased() {
            case "redis", "valkey", "tcp": isTLS = false
            case "rediss", "valkeys": isTLS = true
            default: throw invalid("expected HOST:PORT, redis://HOST:PORT or rediss://HOST:PORT")
            }
            rest = rest.dropFirst(scheme.count + 3)
        }
        if let at = rest.lastIndex(of: "@") {
            guard isTLS != nil, takeLogin(rest[..<at]) else { throw invalid("bad login") }
            rest = rest[at...].dropFirst()
        }
        let address = rest.prefix { !"/?#".contains($0) }
        let path: Substring = rest.dropFirst(address.count)
        if !path.isEmpty, path != "/" {
            guard let number = (0...15).first(where: { path == "/\($0)" }),
                isTLS != nil || number == 0
            else {
                throw invalid(
                    "expected redis://HOST:PORT/DATABASE, with a database from 0 to 15 and no options"
                )
            }
            guard database ?? number == number else {
                throw invalid("all endpoints need the same database")
            }
            database = number
        }
        if address.allSatisfy(\.isNumber) { throw invalid("it has no host; expected HOST:PORT") }
        let hasPort = address.contains(":") && !address.hasSuffix("]")
        let complete = hasPort ? String(address) : "\(address):6379"
        do throws(AddressError) { try SocketAddress.check(complete) } catch {
            throw Invalid(reason: error.description)
        }
        addresses.append(complete)
        return isTLS
    }

    /// Takes `USER:PASSWORD`, `:PASSWORD` or, as redis-cli does, `PASSWORD`.
    /// - Returns: False if it is malformed or contradicts an earlier entry.
    private mutating func takeLogin(_ text: Substring) -> Bool {
        let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        guard let secret = Self.percentDecoded(parts[parts.count - 1]),
            let name = Self.percentDecoded(parts.count == 2 ? parts[0] : "")
        else { return false }
        let login = (
            user: name.isEmpty ? nil : String(decoding: name, as: UTF8.self),
            password: secret.isEmpty ? nil : secret
        )
        guard user == nil && password == nil || user == login.user && password == login.password
        else { return false }
        (user, password) = login
        return true
    }

    /// Returns nil if the text has an invalid escape.
    package static func percentDecoded(_ text: Substring) -> [UInt8]? {
        var bytes: [UInt8] = []
        var rest = Array(text.utf8)[...]
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "%") else {
                bytes.append(byte)
                continue
            }
            let digits = String(decoding: rest.prefix(2), as: UTF8.self)
            guard digits.count == 2, digits.allSatisfy(\.isHexDigit),
                let value = UInt8(digits, radix: 16)
            else { return nil }
            bytes.append(value)
            rest = rest.dropFirst(2)
        }
        return bytes
    }
}
