// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

extension UserQuestion {
    /// The reply to `ACL USERS`, `ACL LIST` or `ACL GETUSER`.
    /// - Parameter password: See ``MemberView/password``.
    func answer(from users: UserTable, password: PasswordHash?) -> KVReply {
        switch self {
        case .names: .array(users.all.map { .bytes($0.name) })
        case .rules: .array(users.all.map { Self.text($0.text(password)) })
        case .user(let name):
            users.user(named: name).map { Self.describe($0.rules, password) } ?? .null
        }
    }

    private static func describe(_ rules: UserRules, _ password: PasswordHash?) -> KVReply {
        let head: [KVReply] = [
            text("flags"), .grouped(rules.flags(password).map(text), .set),
            text("passwords"), .array(rules.hashes(password).map(text)),
        ]
        let selectors: [KVReply] = rules.selectors.dropFirst().map { .grouped(describe($0), .map) }
        return .grouped(
            head + describe(rules.selectors[0]) + [text("selectors"), .array(selectors)], .map)
    }

    private static func describe(_ selector: Selector) -> [KVReply] {
        [
            "commands", selector.commandRules, "keys", selector.keyRules.joined(separator: " "),
            "channels", selector.channelRules.joined(separator: " "),
        ].map(text)
    }

    private static func text(_ text: String) -> KVReply { .bytes(Array(text.utf8)) }
}
