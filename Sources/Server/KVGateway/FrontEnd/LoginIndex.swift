// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Owns the slots of a front end's connections for each user but `default`.
struct LoginIndex {
    private var slotsOfUser: [[UInt8]: Set<UInt32>] = [:]

    /// The connections that a change of these users concerns, in order; nil if it may concern any.
    func slots(of users: [User]) -> [UInt32]? {
        guard !users.contains(where: { $0.name == User.defaultName }) else { return nil }
        return users.flatMap { slotsOfUser[$0.name] ?? [] }.sorted()
    }

    mutating func move(_ slot: UInt32, from old: User?, to new: User?) {
        guard old?.name != new?.name else { return }
        if let old, old.name != User.defaultName {
            slotsOfUser[old.name]?.remove(slot)
            if slotsOfUser[old.name]?.isEmpty == true { slotsOfUser[old.name] = nil }
        }
        if let new, new.name != User.defaultName { slotsOfUser[new.name, default: []].insert(slot) }
    }
}

extension Connection {
    /// - Parameter user: nil if the client has to authenticate.
    func logIn(as user: User?, password: PasswordHash? = nil) {
        context.logins.move(id.index, from: login.user, to: user)
        login.change(to: user, password: password)
    }
}
