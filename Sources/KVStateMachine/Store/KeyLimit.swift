// SPDX-License-Identifier: Apache-2.0

internal import Raft

// The store records the members' limits on keys. The gateways enforce them, before they propose a command.
enum KeyLimitCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .storeWrite(
            570, "kv.keylimit", 3, [.admin, .noscript], .server, since: "1.0.0",
            "Record a member's limit on keys in bytes, or 0 for none: bytes member", syntax: "",
            keys: .none, from: .keyLimit
        ) { store, call throws(KVError) in
            let bytes: Int = Int(max(0, try call.integer()))
            guard let member = MemberID(UInt64(clamping: try call.integer())) else { throw .syntax }
            store.limits.members.keys[member] = bytes
            store.databases.first.sortLimit.update(from: store.limits.members)
            return .ok
        }.ofMembers
    ]
}

/// The components of ``KVStore/keyBytes``. They depend only on a key's contents, never on whether its value is on disk.
enum KeyCost {
    /// The entry's header, the address of its value and its slot in the table.
    static var perKey: Int { 88 }
    static var perDeadline: Int { 32 }

    /// The name, and a value that is too short to be moved to disk.
    @inline(__always)
    static func bytes(of entry: Entry) -> Int {
        let (name, both): (Int, Int) = (entry.key.count, entry.payloadBytes)
        return both &- name <= 32 ? both : name
    }

    /// The index over the pages of a large collection.
    static func bytes(ofCollection byteCount: Int) -> Int { 400 + byteCount / 64 }
}

extension CommandID {
    /// Whether a command or a transaction may create a key. It reads no value.
    /// - Parameter arguments: In their log format.
    package func mayAddKeys(_ arguments: UnsafeRawBufferPointer, to store: borrowing KVStore)
        -> Bool
    {
        Self.mayAddKeys(CommandCall(self, unsafe ByteView(arguments), now: store.now), to: store)
    }

    private static func mayAddKeys(_ call: CommandCall, to store: borrowing KVStore) -> Bool {
        var rest: CommandCall = call
        let command: CommandID = call.command
        if let step = TransactionStep(call) { return step.mayAddKeys(to: store) }
        guard command.kind != .transaction else {
            while !rest.isEmpty {
                if case .command(let item) = rest.item(), mayAddKeys(item, to: store) {
                    return true
                }
            }
            return false
        }
        guard command.makesDataGrow else { return false }
        // A script can write keys that it does not declare.
        guard !command.isScript else { return true }
        var arguments: [ByteView] = []
        while !rest.isEmpty { arguments.append(rest.next()) }
        if case .storeWrite = command.spec.action,
            arguments.dropFirst(2).contains(where: { $0.matches("DB") })
        {
            return true
        }
        return store.databases.read(command.database) { keyspace in
            for use in command.keyUses(in: arguments) where use.access.contains(.write) {
                let key: Key = Key(arguments[use.place - 1])
                if keyspace.storedEntry(key) == nil { return true }
            }
            return false
        }
    }
}

extension Shards {
    var keyBytes: Int {
        var sum: Int = 0
        for shard in indices {
            sum += self[shard].keyBytes + KeyCost.perKey * self[shard].table.count
            sum += KeyCost.perDeadline * self[shard].deadlines.count
        }
        return sum
    }
}
