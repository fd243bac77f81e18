// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension CommandSpec {
    static let eviction: [CommandSpec] = [
        .write(
            550, "kv.evict", -5, [.admin, .noscript], .server, since: "1.0.0",
            "Evict keys that have not changed: ANY|VOLATILE (database key revision)...",
            syntax: "", keys: .none, from: KVStore.redis8Version,
            check: { call throws(KVError) in
                _ = try EvictionRequest(&call)
                return .small
            },
            run: { store, call throws(KVError) in
                .integer(store.evict(try EvictionRequest(&call), by: call.command))
            }
        ).spanning.ofMembers.notingOwnChanges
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

extension KVStore {
    /// Removes the keys that have not changed since a member chose them.
    /// - Returns: How many it has removed.
    fileprivate mutating func evict(_ request: EvictionRequest, by command: CommandID) -> Int64 {
        var count: Int64 = 0
        for (database, key, chosenAt) in request.victims {
            lookups.pass(bytes: 16 + key.bytes.count)
            guard chosenAt > 0, revision(of: key, in: database) == chosenAt else { continue }
            // The copy of a frozen key would come back.
            if let sharding, database != 0 || !sharding.slots.serves(key.bytes.slot) { continue }
            changeDatabase(database) { store in
                // A later command of the same entry can remove the TTL without changing the revision.
                guard let position = store.find(key),
                    position.entry.hasDeadline || !request.isVolatileOnly
                else { return }
                store.remove(key, at: position)
                store.news.note(.deleted, key.bytes, in: database, by: Change.Cause(command))
                count += 1
            }
        }
        lookups.evictedCount += Int(count)
        return count
    }
}
