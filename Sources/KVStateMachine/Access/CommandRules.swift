// SPDX-License-Identifier: Apache-2.0

/// The ACL rules for commands, such as `+@read` and `-get`. A later rule overrides an earlier one.
///
/// A rule is stored as written, even if this release does not know its command. Other members may run a newer release.
struct CommandRules: Sendable {
    /// True if the rules begin with `+@all`.
    private(set) var beginWithAll = false
    /// The rules in lowercase, in order.
    private(set) var rules: [String] = []
    /// Whether the rules allow each command or subcommand, indexed like ``CommandUnits``.
    private var allowed = [Bool](repeating: false, count: CommandUnits.all.count)
    /// The commands that are allowed only with a specific first argument, as in `+select|0`.
    private var arguments: [(place: Int, argument: String)] = []

    /// True if the rules forbid no command.
    var allowEverything: Bool { beginWithAll && allowed.allSatisfy(\.self) }

    /// - Parameter arguments: Without the command's name.
    func allow(_ place: Int, _ arguments: [ByteView]) -> Bool {
        if allowed[place] { return true }
        guard !self.arguments.isEmpty, let first = arguments.first else { return false }
        let word = first.text.lowercased()
        return self.arguments.contains { $0.place == place && $0.argument == word }
    }

    /// The rules that decide on a command. In release 0.3.0, `FT.DROPINDEX` is not `@dangerous`.
    @inline(__always)
    func applying(to command: CommandID, _ semantics: Semantics) -> CommandRules {
        semantics.lacks(.release4Search) && command.dropsIndex ? withoutDangerous : self
    }

    private var withoutDangerous: CommandRules {
        var result: CommandRules = CommandRules()
        result.add(words[0])
        for rule in rules where rule.dropFirst() != "@dangerous" { result.follow(rule) }
        return result
    }

    /// Appends a rule, and removes the earlier rules for the same subject, which it overrides.
    mutating func add(_ rule: String) {
        let subject = rule.dropFirst()
        if subject == "@all" {
            self = CommandRules()
            beginWithAll = rule.hasPrefix("+")
            if beginWithAll { allowed = allowed.map { _ in true } }
            return
        }
        rules.removeAll { $0.dropFirst() == subject || $0.dropFirst().hasPrefix(subject + "|") }
        rules.append(rule)
        follow(rule)
    }

    /// - Returns: False if the rule is known to have changed nothing.
    @discardableResult private mutating func follow(_ rule: String) -> Bool {
        let isAllowed = rule.hasPrefix("+")
        let subject = String(rule.dropFirst())
        if subject.hasPrefix("@") {
            let category = CommandCategories(named: String(subject.dropFirst())) ?? []
            for place in CommandUnits.all.indices
            where !CommandUnits.all[place].categories.isDisjoint(with: category) {
                allow(place, isAllowed)
            }
            return true
        }
        if let place = CommandUnits.place(of: subject) {
            let places = CommandUnits.places(under: place)
            let isNews =
                places.contains { allowed[$0] != isAllowed }
                || arguments.contains { places.contains($0.place) }
            for place in places { allow(place, isAllowed) }
            if isAllowed, CommandUnits.all[place].feature != .strings {
                allowFirstArgument(subject)
            }
            return isNews
        }
        return isAllowed && allowFirstArgument(subject)
    }

    /// Allows a command with one first argument, as in `select|0`.
    /// - Returns: Whether that has made a difference.
    @discardableResult private mutating func allowFirstArgument(_ subject: String) -> Bool {
        guard let bar = subject.firstIndex(of: "|"),
            let place = CommandUnits.place(of: String(subject[..<bar])), !allowed[place]
        else { return false }
        arguments.append((place, String(subject[subject.index(after: bar)...])))
        return true
    }

    private mutating func allow(_ place: Int, _ isAllowed: Bool) {
        allowed[place] = isAllowed
        if !arguments.isEmpty { arguments.removeAll { $0.place == place } }
    }

    /// The rules that recreate this value, in order.
    var words: [String] { [beginWithAll ? "+@all" : "-@all"] + rules }

    /// The rules for display, without those that have no effect.
    var text: String {
        var rules = CommandRules()
        rules.add(words[0])
        let shown = self.rules.filter { rules.follow($0) || Self.isUnsupported($0.dropFirst()) }
        return ([words[0]] + shown).joined(separator: " ")
    }

    /// True for a name that only Redis has, alone or with a first argument as in `debug|sleep`.
    private static func isUnsupported(_ subject: Substring) -> Bool {
        UnsupportedCommands.contains(subject)
            || subject.hasPrefix("debug|") && subject.count(where: { $0 == "|" }) == 1
    }

    /// Refuses a rule about a command or a category that neither kvd nor Redis has.
    static func check(_ rule: String) throws(RuleError) {
        let subject = rule.dropFirst()
        if isUnsupported(subject) { return }
        if subject.hasPrefix("@") {
            let name = String(subject.dropFirst())
            guard name == "all" || CommandCategories(named: name) != nil else { throw .unknown }
            return
        }
        if CommandUnits.place(of: String(subject)) != nil { return }
        guard let bar = subject.lastIndex(of: "|") else { throw .unknown }
        let (name, argument) = (String(subject[..<bar]), subject[subject.index(after: bar)...])
        guard let place = CommandUnits.place(of: name) else { throw .unknown }
        guard !name.contains("|") else { throw .argumentOfSubcommand }
        guard !argument.isEmpty else { throw .syntax }
        guard CommandUnits.places(under: place).count == 1, rule.hasPrefix("+") else {
            throw .unknown
        }
    }
}

/// What is wrong with a rule of `ACL SETUSER`, in the words of Redis.
enum RuleError: String, Error {
    case unknown = "Unknown command or category name in ACL"
    case syntax = "Syntax error"
    case keysAfterAll =
        "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns"
    case channelsAfterAll =
        "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels"
    case noPassword = "The password you are trying to remove from the user does not exist"
    case noHash =
        "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
    case argumentOfSubcommand = "Allowing first-arg of a subcommand is not supported"
}
