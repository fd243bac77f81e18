// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// All ACL users. The table is replicated state.
///
/// It is immutable and is replaced as a whole, so a holder can detect a change by identity.
package final class UserTable: Sendable {
    /// `default` is absent until it has been changed.
    private let users: SortedUsers

    package static let empty = UserTable(SortedUsers([]))

    /// The limits on the encoded size of all users, and of one user. Every change processes the whole user again.
    fileprivate static let mostBytes = 1 << 20
    static let mostBytesOfUser = 16 << 10

    private init(_ users: SortedUsers) { self.users = users }

    var isEmpty: Bool { users.isEmpty }
    /// The contribution to the state hash; 0 if there is no user.
    var digest: UInt64 { users.digest }

    /// Every user there is.
    package var all: [User] {
        var all: SortedUsers = users
        all[User.defaultName] = defaultUser
        return all.all
    }

    package func user(named name: [UInt8]) -> User? {
        users[name] ?? (name == User.defaultName ? .initialDefault : nil)
    }

    /// The users of an older table that have been changed or removed since.
    package func replacedUsers(of old: UserTable) -> [User] {
        (defaultUser === old.defaultUser ? [] : [old.defaultUser])
            + old.users.replaced(in: users).filter { $0.name != User.defaultName }
    }

    /// True if this table differs from an older one at most by additional users.
    package func keepsAll(of old: UserTable) -> Bool {
        replacedUsers(of: old).allSatisfy { user(named: $0.name)?.digest == $0.digest }
    }

    /// The user of the connections that have not authenticated as another.
    package var defaultUser: User { user(named: User.defaultName) ?? .initialDefault }

    /// Returns a table in which the rules are applied to a user. The user is created if it does not exist.
    /// - Parameter index: The index of the log entry that makes the change.
    func setting(
        _ name: [UInt8], _ words: [[UInt8]], at index: LogIndex
    ) throws(KVError) -> UserTable {
        let user = user(named: name)
        var rules = user?.rules ?? UserRules()
        for word in words {
            do throws(RuleError) { try rules.add(word) } catch { throw KVError(error, in: word) }
        }
        if case .ofMember = rules.passwords, name != User.defaultName {
            throw KVError(limit: "ERR only 'default' can have the password of --password-file")
        }
        let changed = User(name, origin: user?.origin ?? index.rawValue, rules)
        guard changed.byteCount <= Self.mostBytesOfUser else {
            throw .tooManyRules
        }
        var all: SortedUsers = users
        all[name] = changed
        guard all.byteCount <= Self.mostBytes else { throw .tooManyRulesInTotal }
        return try UserTable(all).checked()
    }

    /// Returns the table without these users, and the number of them that existed.
    func removing(_ names: [[UInt8]]) throws(KVError) -> (UserTable, count: Int) {
        var (left, count): (SortedUsers, Int) = (users, 0)
        for name in names where left[name] != nil {
            left[name] = nil
            count += 1
        }
        return (try UserTable(left).checked(), count)
    }

    /// Throws unless some user can still change users, so that an operator can always correct a mistake.
    private func checked() throws(KVError) -> UserTable {
        guard users.administratorCount > 0 || defaultUser.rules.mayChangeUsers else {
            throw .lastAdministrator
        }
        return self
    }
}

extension UserTable {
    /// Writes the number of users in 4 bytes, and then each user.
    ///
    /// A user is its name, its `origin` in 8 bytes, the number of its rules in 4, and the rules.
    func write(to writer: inout ByteWriter) {
        let stored: [User] = users.all
        writer.write(UInt32(stored.count))
        for user in stored { user.write(to: &writer) }
    }

    /// Reads at least one user.
    convenience init(restoring reader: inout ByteReader) throws(DecodingFailure) {
        let start = reader.position
        var users: [User] = []
        for _ in 0..<(try reader.read(UInt32.self)) {
            let name = try reader.readCounted()
            let origin = try reader.read(UInt64.self)
            var rules = UserRules()
            for _ in 0..<(try reader.read(UInt32.self)) {
                let start = reader.position
                let rule = try reader.readCounted()
                do throws(RuleError) {
                    try rules.add(rule)
                } catch {
                    throw DecodingFailure("a rule of a user: \(error.rawValue)", at: start)
                }
            }
            users.append(User(name, origin: origin, rules))
        }
        let areInOrder = zip(users, users.dropFirst()).allSatisfy {
            $0.name.lexicographicallyPrecedes($1.name)
        }
        guard !users.isEmpty, areInOrder else {
            throw DecodingFailure("users in the order of their names", at: start)
        }
        self.init(SortedUsers(users))
    }
}

extension User {
    fileprivate func write(to writer: inout ByteWriter) {
        writer.write(raw: Self.bytes(name, origin, rules))
    }

    static func bytes(_ name: [UInt8], _ origin: UInt64, _ rules: UserRules) -> [UInt8] {
        var writer = ByteWriter()
        writer.write(counted: name)
        writer.write(origin)
        let words = rules.words
        writer.write(UInt32(words.count))
        for word in words { writer.write(counted: word) }
        return writer.bytes
    }
}

extension KVError {
    static let tooManyRules = KVError(
        "TOOLARGE the rules of one user exceed the limit of \(UserTable.mostBytesOfUser) bytes")
    static let tooManyRulesInTotal = KVError(
        "TOOLARGE the rules of all users exceed the limit of \(UserTable.mostBytes) bytes")
    static let lastAdministrator = KVError(
        limit:
            "ERR at least one enabled user with a password and the +acl permission must remain; nothing was changed"
    )
}
