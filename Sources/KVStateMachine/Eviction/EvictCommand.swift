// SPDX-License-Identifier: Apache-2.0

enum EvictionCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .storeWrite(
            550, "kv.evict", -5, [.admin, .noscript], .server, since: "1.0.0",
            "Evict keys that have not changed: ANY|VOLATILE (database key revision)...",
            syntax: "", keys: .none, from: .eviction,
            check: { call throws(KVError) in
                _ = try EvictionRequest(&call)
                return .small
            },
            run: { store, call throws(KVError) in
                .integer(
                    evict(try EvictionRequest(&call), by: call.command, from: &store.databases))
            }
        ).ofMembers.notifying("evicted", as: .evicted, onRemoval: .event)
    ]
}

/// The arguments of `KV.EVICT`.
private struct EvictionRequest {
    /// True if a key without a TTL must stay.
    let isVolatileOnly: Bool
    private(set) var victims: [(database: UInt8, key: Key, revision: UInt64)] = []

    init(_ call: inout CommandCall) throws(KVError) {
        let scope = call.next().bytes
        isVolatileOnly = scope == Array("VOLATILE".utf8)
        guard isVolatileOnly || scope == Array("ANY".utf8), call.count % 3 == 0 else {
            throw .syntax
        }
        while !call.isEmpty {
            let (database, key, revision) = (try call.integer(), call.key(), try call.integer())
            guard 0..<Int64(KVStore.databaseCount) ~= database, revision >= 0 else { throw .syntax }
            victims.append((UInt8(database), key, UInt64(revision)))
        }
    }
}

extension EvictionCommands {
    /// Removes the keys that have not changed since a member chose them.
    /// - Returns: How many it has removed.
    private static func evict(
        _ request: EvictionRequest, by command: CommandID, from databases: inout Databases
    ) -> Int64 {
        let lookups: Lookups = databases.first.lookups
        var count: Int64 = 0
        for (database, key, chosenAt) in request.victims {
            lookups.pass(bytes: 16 + key.bytes.count)
            guard chosenAt > 0, databases.read(database, { $0.revision(of: key) }) == chosenAt
            else { continue }
            // Skip a slot that is frozen for a move. The key has been copied, so it would reappear in the target group.
            if let sharding = databases.first.sharding,
                !sharding.slots.serves(key.bytes.slot(in: database))
            {
                continue
            }
            if databases.read(database, { $0.isLocked(key.bytes) }) { continue }
            databases.change(database) { keyspace in
                // A later command of the same entry can remove the TTL without changing the revision.
                guard let position = keyspace.find(key),
                    position.entry.hasDeadline || !request.isVolatileOnly
                else { return }
                keyspace.remove(key, at: position, .eviction(by: command))
                count += 1
            }
        }
        lookups.evictedCount += Int(count)
        return count
    }
}
