// SPDX-License-Identifier: Apache-2.0

/// The internal commands that members log for a client's `ACL SETUSER` and `ACL DELUSER`.
enum UserCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .storeWrite(
            310, "kv.setuser", -2, [.admin, .noscript], .server, since: "1.0.0",
            "Add rules to a user", syntax: "", keys: .none,
            complexity: "O(N) where N is the number of users.",
            from: .users, check: checkLength
        ) { store, call throws(KVError) in
            let name = call.next().bytes
            var rules: [[UInt8]] = []
            while !call.isEmpty { rules.append(call.next().bytes) }
            store.users = try store.users.setting(name, rules, at: store.index)
            return .ok
        }.ofMembers,
        .storeWrite(
            311, "kv.deluser", -2, [.admin, .noscript], .server, since: "1.0.0", "Remove users",
            syntax: "",
            keys: .none, complexity: "O(N) where N is the number of users.",
            from: .users, check: checkLength
        ) { store, call throws(KVError) in
            var names: [[UInt8]] = []
            while !call.isEmpty { names.append(call.next().bytes) }
            let (users, count) = try store.users.removing(names)
            store.users = users
            return .integer(Int64(count))
        }.ofMembers,
    ]

    private static let checkLength: Check = { call throws(KVError) in
        guard call.arguments.count <= UserTable.mostBytesOfUser else { throw .tooManyRules }
        return .small
    }
}

extension CommandID {
    /// True for `kv.setuser` and `kv.deluser`.
    @inline(__always)
    package var changesUsers: Bool { 310...311 ~= spec.number }
}
