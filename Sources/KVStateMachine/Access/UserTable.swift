// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// All ACL users. The table is replicated state.
///
/// It is immutable and is replaced as a whole, so a holder can detect a change by identity.
package final class UserTable: Sendable {
    /// The users, sorted by name. `default` is absent until it has been changed.
    private let users: [User]
    /// The sum of the digests of all users; 0 if there is none.
    let digest: UInt64
    /// The encoded size of all users.
    private let byteCount: Int

    package static let empty = UserTable([])

    /// The limits on the encoded size of all users, and of one user. Every change processes the whole user again.
    fileprivate static let mostBytes = 1 << 20
    static let mostBytesOfUser = 16 << 10

    /// - Parameter sums: The digest and the size of the users, if they are known.
    private init(_ users: [User], sums: (digest: UInt64, byteCount: Int)? = nil) {
        self.users = users
        (digest, byteCount) =
            sums ?? users.reduce((0, 0)) { ($0.0 &+ $1.digest, $0.1 + $1.byteCount) }
    }

    var isEmpty: Bool { users.isEmpty }

    /// Every user there is.
    package var all: [User] {
        guard index(of: User.defaultName) == nil else { return users }
        let position: Int = position(of: User.defaultName)
        return users[..<position] + [User.initialDefault] + users[position...]
    }

    package func user(named name: [UInt8]) -> User? {
        index(of: name).map { users[$0] } ?? (name == User.defaultName ? .initialDefault : nil)
    }

    private func position(of name: [UInt8]) -> Int {
        users.partitionPoint {
            assert(WorkProbe.note(visits: 1))
            return $0.name.lexicographicallyPrecedes(name)
        }
    }

    private func index(of name: [UInt8]) -> Int? {
        let position: Int = position(of: name)
        return position < users.count && users[position].name == name ? position : nil
    }

    /// The users of an older table that have been changed or removed since.
    package func replacedUsers(of old: UserTable) -> [User] {
        var replaced: [User] = defaultUser === old.defaultUser ? [] : [old.defaultUser]
        var next: Int = 0
        for user in old.users {
            if next < users.count, users[next] === user {
                next += 1
                continue
            }
            next = position(of: user.name)
            if next < users.count, users[next] === user {
                next += 1
            } else if user.name != User.defaultName {
                replaced.append(user)
            }
        }
        return replaced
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
        let table: UserTable = replacing(name, by: changed)
        guard table.byteCount <= Self.mostBytes else { throw .tooManyRulesInTotal }
        return try table.checked()
    }

    /// Returns the table without these users, and the number of them that existed.
    func removing(_ names: [[UInt8]]) throws(KVError) -> (UserTable, count: Int) {
        var left: [User] = users
        var sums: (digest: UInt64, byteCount: Int) = (digest, byteCount)
        for index in Set(names.compactMap(index(of:))).sorted(by: >) {
            let user: User = left.remove(at: index)
            sums = (sums.digest &- user.digest, sums.byteCount - user.byteCount)
        }
        return (try UserTable(left, sums: sums).checked(), users.count - left.count)
    }

    private func replacing(_ name: [UInt8], by user: User) -> UserTable {
        var all: [User] = users
        let old: User? = index(of: name).map { all.remove(at: $0) }
        all.insert(user, at: position(of: name))
        return UserTable(
            all,
            sums: (
                digest &- (old?.digest ?? 0) &+ user.digest,
                byteCount - (old?.byteCount ?? 0) + user.byteCount
            ))
    }

    /// Throws unless some user can still change users, so that an operator can always correct a mistake.
    private func checked() throws(KVError) -> UserTable {
        guard defaultUser.rules.mayChangeUsers || users.contains(where: \.rules.mayChangeUsers)
        else {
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
        writer.write(UInt32(users.count))
        for user in users { user.write(to: &writer) }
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
        self.init(users)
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
