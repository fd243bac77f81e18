// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// All users: a part of the state, and replaced as a whole, so that whoever follows it sees at a glance that it has changed.
package final class UserTable: Sendable {
    /// By name; without `default` as long as nobody has changed him.
    private let users: [User]
    /// The sum over all users; 0 if there is none.
    let digest: UInt64

    package static let empty = UserTable([])

    /// Bytes that all may have together, written down, and one of them: he is read anew at every change.
    fileprivate static let mostBytes = 1 << 20
    static let mostBytesOfUser = 16 << 10

    private init(_ users: [User]) {
        self.users = users
        digest = users.reduce(0) { $0 &+ $1.digest }
    }

    var isEmpty: Bool { users.isEmpty }

    /// Every user there is.
    package var all: [User] {
        user(named: User.defaultName) === User.initialDefault
            ? Self.sorted(users + [User.initialDefault]) : users
    }

    private static func sorted(_ users: [User]) -> [User] {
        users.sorted { $0.name.lexicographicallyPrecedes($1.name) }
    }

    package func user(named name: [UInt8]) -> User? {
        var range = 0..<users.count
        while !range.isEmpty {
            let middle = (range.lowerBound + range.upperBound) / 2
            if users[middle].name == name { return users[middle] }
            range =
                users[middle].name.lexicographicallyPrecedes(name)
                ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return name == User.defaultName ? .initialDefault : nil
    }

    /// True if this table differs from an older one at most by additional users.
    package func keepsAll(of old: UserTable) -> Bool {
        (old.users + [old.defaultUser]).allSatisfy { user(named: $0.name)?.digest == $0.digest }
    }

    /// Everybody who doesn't say who he is.
    package var defaultUser: User { user(named: User.defaultName) ?? .initialDefault }

    /// The table with a user to whom rules were added, or with a new one.
    /// - Parameter index: The entry that does it.
    func setting(
        _ name: [UInt8], _ words: [[UInt8]], at index: LogIndex
    ) throws(KVError) -> UserTable {
        let user = user(named: name)
        var rules = user?.rules ?? UserRules()
        for word in words {
            do throws(RuleError) { try rules.add(word) } catch { throw KVError(error, in: word) }
        }
        if case .ofMember = rules.passwords, name != User.defaultName {
            throw KVError("ERR only 'default' can have the password of --password-file")
        }
        let changed = User(name, origin: user?.origin ?? index.rawValue, rules)
        guard changed.byteCount <= Self.mostBytesOfUser else {
            throw .tooManyRules
        }
        let others = users.filter { $0.name != name }
        guard others.reduce(changed.byteCount, { $0 + $1.byteCount }) <= Self.mostBytes else {
            throw .tooManyRulesInTotal
        }
        return try UserTable(Self.sorted(others + [changed])).checked()
    }

    /// The table without some users, and how many of them there were.
    func removing(_ names: [[UInt8]]) throws(KVError) -> (UserTable, count: Int) {
        let left = users.filter { !names.contains($0.name) }
        return (try UserTable(left).checked(), users.count - left.count)
    }

    /// Somebody has to be left who can mend what a mistake has made.
    private func checked() throws(KVError) -> UserTable {
        guard defaultUser.rules.mayChangeUsers || users.contains(where: \.rules.mayChangeUsers)
        else {
            throw .lastAdministrator
        }
        return self
    }
}

extension UserTable {
    /// Writes how many there are in 4 bytes, and each: the name, his origin in 8, how many rules make him in 4, and those.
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
        "ERR at least one enabled user with a password and the +acl permission must remain; nothing was changed"
    )
}
