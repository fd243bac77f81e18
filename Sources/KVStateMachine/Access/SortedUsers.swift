// SPDX-License-Identifier: Apache-2.0

/// Users in the order of their names. They are in pages, so that a changed copy shares all pages but one.
struct SortedUsers: Sendable {
    private final class Page: Sendable {
        /// At least one.
        let users: [User]

        init(_ users: ArraySlice<User>) {
            assert(WorkProbe.note(visits: users.count))
            self.users = Array(users)
        }

        func position(of name: [UInt8]) -> Int {
            users.partitionPoint { $0.name.lexicographicallyPrecedes(name) }
        }

        func user(named name: [UInt8]) -> User? {
            users[position(of: name)...].first.flatMap { $0.name == name ? $0 : nil }
        }
    }

    private var pages: [Page] = []
    /// The sum of the digests of all users; 0 if there is none.
    private(set) var digest: UInt64 = 0
    /// The encoded size of all users.
    private(set) var byteCount: Int = 0
    /// The number of users that may change users.
    private(set) var administratorCount: Int = 0

    private static var pageLength: Int { 32 }

    /// - Parameter users: Sorted by name.
    init(_ users: [User]) {
        pages = stride(from: 0, to: users.count, by: Self.pageLength).map {
            Page(users[$0...].prefix(Self.pageLength))
        }
        for user in users { count(user, times: 1) }
    }

    var isEmpty: Bool { pages.isEmpty }
    var all: [User] { pages.flatMap(\.users) }

    subscript(name: [UInt8]) -> User? {
        get { pages.isEmpty ? nil : pages[pageIndex(of: name)].user(named: name) }
        set {
            let start: Int = pageIndex(of: name)
            var users: [User] = pages.isEmpty ? [] : pages[start].users
            let position: Int = pages.isEmpty ? 0 : pages[start].position(of: name)
            if position < users.count, users[position].name == name {
                count(users.remove(at: position), times: -1)
            }
            if let newValue {
                users.insert(newValue, at: position)
                count(newValue, times: 1)
            }
            let split: Int = users.count > Self.pageLength ? users.count / 2 : 0
            let parts: [ArraySlice<User>] = [users[..<split], users[split...]]
            pages.replaceSubrange(
                start..<min(start + 1, pages.count),
                with: parts.filter { !$0.isEmpty }.map { Page($0) })
        }
    }

    /// The users that a later copy has changed or removed.
    func replaced(in new: SortedUsers) -> [User] {
        guard !new.isEmpty else { return all }
        var (replaced, next): ([User], Int) = ([], 0)
        for page in pages {
            if next >= new.pages.count || new.pages[next] !== page {
                next = new.pageIndex(of: page.users[0].name)
            }
            let similar: Page = new.pages[next]
            next += 1
            guard similar !== page else { continue }
            assert(WorkProbe.note(visits: page.users.count))
            replaced += page.users.filter { user in
                !similar.users.contains { $0 === user } && new[user.name] !== user
            }
        }
        return replaced
    }

    /// The page that has a name, or into which it belongs.
    private func pageIndex(of name: [UInt8]) -> Int {
        max(0, pages.partitionPoint { !name.lexicographicallyPrecedes($0.users[0].name) } - 1)
    }

    private mutating func count(_ user: User, times sign: Int) {
        digest &+= user.digest &* UInt64(truncatingIfNeeded: sign)
        byteCount += sign * user.byteCount
        if user.rules.mayChangeUsers { administratorCount += sign }
    }
}
