// SPDX-License-Identifier: Apache-2.0

/// An ACL user, as `ACL SETUSER` defines it.
///
/// A user is immutable. A change creates a new object, so a holder can detect the change by identity.
package final class User: Sendable {
    package let name: [UInt8]
    /// The index of the log entry that created the user. It distinguishes the user from an earlier one with the same
    /// name.
    package let origin: UInt64
    package let rules: UserRules
    /// True if the user is unrestricted, so that its commands need no checks.
    package let mayDoEverything: Bool
    /// The size of the encoded user in bytes.
    let byteCount: Int
    let digest: UInt64

    /// The name of the user that a connection has until it authenticates as another.
    package static let defaultName = Array("default".utf8)
    /// The `default` user until it is changed. It may do everything.
    static let initialDefault = User(defaultName, origin: 0, .ofDefault)

    init(_ name: [UInt8], origin: UInt64, _ rules: UserRules) {
        self.name = name
        self.origin = origin
        self.rules = rules
        mayDoEverything = rules.selectors.contains(where: \.allowsEverything)
        let bytes = Self.bytes(name, origin, rules)
        byteCount = bytes.count
        digest = unsafe bytes.withUnsafeBytes {
            // The constants keep a user's contribution to the state hash from being zero, even if the value digest is.
            unsafe ValueDigest.folded(
                ValueDigest(ByteView($0)).rawValue ^ 0xA24B_AED4_963E_E407,
                UInt64($0.count) &* 0x9FB2_1C65_1E98_DF25 | 1)
        }
    }

    /// The user's line in the reply of `ACL LIST`.
    package func text(_ ownPassword: PasswordHash?) -> String {
        var words = ["user", String(decoding: name, as: UTF8.self)]
        words += rules.flags(ownPassword)
        words += rules.hashes(ownPassword).map { "#" + $0 }
        words.append(rules.selectors[0].text)
        words += rules.selectors.dropFirst().map { "(\($0.text))" }
        return words.joined(separator: " ")
    }

    /// Whether a byte may be part of a name or a pattern.
    static func isPartOfWord(_ byte: UInt8) -> Bool {
        byte != 0 && byte != 0x20 && !(9...13 ~= byte)
    }
}

extension UserRules {
    /// The flags `on` or `off`, and `nopass` if any password is accepted.
    /// - Parameter ownPassword: The password that this member was started with.
    package func flags(_ ownPassword: PasswordHash?) -> [String] {
        [isOn ? "on" : "off"] + (acceptsAnything(ownPassword) ? ["nopass"] : [])
    }

    /// The hashes of the accepted passwords.
    package func hashes(_ ownPassword: PasswordHash?) -> [String] {
        let hashes =
            switch passwords {
            case .any: [PasswordHash]()
            case .some(let hashes): hashes
            case .ofMember: ownPassword.map { [$0] } ?? []
            }
        return hashes.map { String(decoding: $0.digits, as: UTF8.self) }
    }

    /// True if the user needs no password.
    package func acceptsAnything(_ ownPassword: PasswordHash?) -> Bool {
        switch passwords {
        case .any: true
        case .some: false
        case .ofMember: ownPassword == nil
        }
    }

    /// True if the user is enabled and this password authenticates it.
    package func accept(_ password: PasswordHash, _ ownPassword: PasswordHash?) -> Bool {
        guard isOn else { return false }
        switch passwords {
        case .any: return true
        case .some(let hashes): return hashes.reduce(false) { $1 == password || $0 }
        case .ofMember: return ownPassword.map { $0 == password } ?? true
        }
    }
}
