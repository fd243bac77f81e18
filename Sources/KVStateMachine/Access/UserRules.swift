// SPDX-License-Identifier: Apache-2.0

/// The passwords and permissions of a user, as the rules of `ACL SETUSER` set them.
package struct UserRules: Sendable {
    /// The passwords that authenticate a user.
    enum Passwords: Sendable {
        case any
        /// Any one of these passwords.
        case some([PasswordHash])
        /// The password that the authenticating member was started with, or any if it has none. Only `default` can have
        /// this.
        case ofMember
    }

    /// True if the user is enabled, so that clients can authenticate as it.
    package private(set) var isOn = false
    private(set) var passwords = Passwords.some([])
    /// The selectors. The first is the root selector, which always exists, and which rules outside parentheses change.
    package private(set) var selectors = [Selector()]

    /// Creates the rules of a new user, which may do nothing.
    init() {}

    /// The initial rules of the `default` user.
    static let ofDefault: UserRules = {
        var rules = UserRules()
        rules.isOn = true
        rules.passwords = .ofMember
        for rule in ["~*", "&*", "+@all"] { try? rules.selectors[0].add(Array(rule.utf8)) }
        return rules
    }()

    /// The rule that selects the member's own password. See ``Passwords/ofMember``.
    static let passwordOfMember = Array("filepass".utf8)

    /// Applies one rule. Passwords must already have been replaced by their hashes.
    mutating func add(_ rule: [UInt8]) throws(RuleError) {
        switch String(decoding: rule.prefix(32), as: UTF8.self).lowercased() {
        // Redis' rules for sanitizing payloads are accepted, and have no effect.
        case "", "sanitize-payload", "skip-sanitize-payload": return
        case "on": isOn = true
        case "off": isOn = false
        case "nopass": passwords = .any
        case "resetpass": passwords = .some([])
        case "filepass": passwords = .ofMember
        case "clearselectors": selectors.removeSubrange(1...)
        case "reset": self = UserRules()
        case _:
            switch rule.first {
            case UInt8(ascii: "#"): addPassword(try Self.hash(rule))
            case UInt8(ascii: "?"):
                if case .ofMember = passwords { passwords = .some([try Self.hash(rule)]) }
            case UInt8(ascii: "!"): try removePassword(try Self.hash(rule))
            case UInt8(ascii: "(") where rule.last == UInt8(ascii: ")"):
                var selector = Selector()
                for part in Self.parts(of: rule) { try selector.add(Array(part)) }
                selectors.append(selector)
            case _: try selectors[0].add(rule)
            }
        }
    }

    private static func parts(of selector: [UInt8]) -> [ArraySlice<UInt8>] {
        selector.dropFirst().dropLast().split(separator: UInt8(ascii: " "))
    }

    private static func hash(_ rule: [UInt8]) throws(RuleError) -> PasswordHash {
        guard let hash = PasswordHash(digits: Array(rule.dropFirst())) else { throw .noHash }
        return hash
    }

    private mutating func addPassword(_ hash: PasswordHash) {
        guard case .some(let hashes) = passwords else { return passwords = .some([hash]) }
        if !hashes.contains(hash) { passwords = .some(hashes + [hash]) }
    }

    private mutating func removePassword(_ hash: PasswordHash) throws(RuleError) {
        guard case .some(let hashes) = passwords, hashes.contains(hash) else {
            throw .noPassword
        }
        passwords = .some(hashes.filter { $0 != hash })
    }

    /// True if a client can authenticate as this user and run `ACL SETUSER`.
    var mayChangeUsers: Bool {
        if case .some(let hashes) = passwords, hashes.isEmpty { return false }
        guard isOn, let place = CommandUnits.place(of: "acl|setuser") else { return false }
        return selectors.contains { $0.commands.allow(place, []) }
    }

    /// The rules that recreate this value from the rules of a new user.
    var words: [[UInt8]] {
        let passwords =
            switch passwords {
            case .any: [Array("nopass".utf8)]
            case .some(let hashes): hashes.map { [UInt8(ascii: "#")] + $0.digits }
            case .ofMember: [Self.passwordOfMember]
            }
        return (isOn ? [Array("on".utf8)] : []) + passwords + selectors[0].words
            + selectors.dropFirst().map { selector -> [UInt8] in
                Array("(".utf8) + selector.words.joined(separator: " ".utf8) + ")".utf8
            }
    }
}

// Validation in the gateway, before the rules enter the log.
extension UserRules {
    /// Validates a client's rules and converts them for the log, with hashes in place of passwords.
    /// - Parameters:
    ///   - name: The user that the rules apply to.
    ///   - ownPassword: The password that this member was started with. If it was the only password of `default`, it
    ///     stays valid when another one is added.
    /// - Throws: The error to send to the client.
    package static func words(
        from arguments: [[UInt8]], for name: [UInt8], _ ownPassword: PasswordHash?
    ) throws(KVError) -> [[UInt8]] {
        guard name.allSatisfy(User.isPartOfWord) else {
            throw KVError("ERR Usernames can't contain spaces or null characters")
        }
        let isDefault = name == User.defaultName
        var words: [[UInt8]] = []
        var byteCount: Int = 0
        for rule in try merged(arguments) {
            // Checking a selector takes quadratic time. A password is logged only as a short hash.
            let isPassword: Bool =
                rule.first == UInt8(ascii: ">") || rule.first == UInt8(ascii: "<")
            byteCount += CommandCall.lengthBytes + (isPassword ? 0 : rule.count)
            guard byteCount <= UserTable.mostBytesOfUser else { throw .tooManyRules }
            do throws(RuleError) {
                switch rule.first {
                case UInt8(ascii: ">"): words.append(hashed(rule, as: "#"))
                case UInt8(ascii: "<"): words.append(hashed(rule, as: "!"))
                // The `?` rule is internal, so clients may not send it.
                case UInt8(ascii: "?"): throw .syntax
                case UInt8(ascii: "("):
                    for part in parts(of: rule) { try checkCommand(part) }
                    try check(rule)
                    words.append(rule)
                case _:
                    try checkCommand(rule[...])
                    try check(rule)
                    words.append(rule)
                }
            } catch {
                throw KVError(error, in: rule)
            }
        }
        if isDefault, let ownPassword,
            let place = words.firstIndex(where: {
                $0.starts(with: "#".utf8) || $0.starts(with: "!".utf8)
            })
        {
            words.insert([UInt8(ascii: "?")] + ownPassword.digits, at: place)
        }
        return words
    }

    /// Refuses a malformed rule before it enters the log, because it may contain a password.
    private static func check(_ rule: [UInt8]) throws(RuleError) {
        var rules = UserRules()
        do throws(RuleError) { try rules.add(rule) } catch {
            switch error {
            case .syntax, .noHash: throw error
            case _: break
            }
        }
    }

    private static func hashed(_ rule: [UInt8], as mark: String) -> [UInt8] {
        Array(mark.utf8) + PasswordHash(of: Array(rule.dropFirst())).digits
    }

    private static func checkCommand(_ rule: ArraySlice<UInt8>) throws(RuleError) {
        guard rule.first == UInt8(ascii: "+") || rule.first == UInt8(ascii: "-") else { return }
        try CommandRules.check(String(decoding: rule, as: UTF8.self).lowercased())
    }

    /// Joins each selector that a client has sent as several arguments into one rule.
    private static func merged(_ arguments: [[UInt8]]) throws(KVError) -> [[UInt8]] {
        var rules: [[UInt8]] = []
        var selector: [UInt8]?
        for argument in arguments {
            let isEnd = argument.last == UInt8(ascii: ")")
            if selector != nil {
                selector?.append(contentsOf: " ".utf8 + argument)
                if isEnd, let whole = selector.take() { rules.append(whole) }
            } else if argument.first == UInt8(ascii: "("), !isEnd {
                selector = argument
            } else {
                rules.append(argument)
            }
        }
        guard let selector else { return rules }
        let start = String(decoding: selector.prefix { $0 != 0x20 }, as: UTF8.self)
        throw KVError("ERR Unmatched parenthesis in acl selector starting at '\(start)'.")
    }
}

extension KVError {
    /// Creates the error for an invalid rule. It never repeats a password or a password hash.
    init(_ error: RuleError, in rule: [UInt8]) {
        let isSecret = rule.first.map { "<>#!?".utf8.contains($0) } ?? false
        let text =
            isSecret
            ? "\(Character(UnicodeScalar(rule[0])))…" : String(decoding: rule, as: UTF8.self)
        self.init("ERR Error in ACL SETUSER modifier '\(text)': \(error.rawValue)")
    }
}
