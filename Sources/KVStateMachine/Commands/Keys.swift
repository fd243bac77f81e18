// SPDX-License-Identifier: Apache-2.0

internal import Raft

enum KeyCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            15, "del", -2, .unlimited, .generic, since: "1.0.0", "Delete keys",
            syntax: "key [key ...]",
            keys: .all
        ) {
            delete(&$1, in: &$0)
        }.recordingOwnChanges(from: .exactChanges).keyFlags("RM delete").loading(.nothing).withTips(
            .byKey, .sum),
        .write(
            16, "unlink", -2, [.fast, .unlimited], .generic, since: "4.0.0", "Delete keys",
            syntax: "key [key ...]", keys: .all
        ) {
            delete(&$1, in: &$0)
        }.recordingOwnChanges(from: .exactChanges).keyFlags("RM delete").loading(.nothing).withTips(
            .byKey, .sum),
        .read(
            17, "exists", -2, .fast, .generic, since: "1.0.0", "Count how many of the keys exist",
            syntax: "key [key ...]",
            keys: .all
        ) {
            var count: Int64 = 0
            while !$1.isEmpty { count += $0.inspect($1.key()) == nil ? 0 : 1 }
            return .reply(.integer(count))
        }.keyFlags(.inspect).loading(.nothing).withTips(.byKey, .sum),
        .read(
            18, "type", 2, .fast, .generic, since: "1.0.0", "Get the type of a key's value",
            syntax: "key"
        ) { .reply($0.inspect($1.key())?.type.reply ?? .type(.none)) }.keyFlags(.inspect).loading(
            .nothing),
        .read(
            19, "dbsize", 1, .fast, .server, since: "1.0.0", "Get the number of keys", syntax: "",
            keys: .none
        ) { keyspace, _ in .reply(.integer(Int64(chargedCount(of: keyspace)))) }.loading(.nothing)
            .routed(.readsAll).withTips(.toAllShards, .sum),
        .read(
            150, "keys", 2, .dangerous, .generic, since: "1.0.0",
            "Get all keys that match a pattern", syntax: "pattern",
            keys: .none, complexity: "O(N) where N is the number of keys that exist.",
            from: .collections,
            check: answersValues
        ) { keyspace, call in KeyListing.answer(&call, in: keyspace) }
        .loading(.nothing)
        .routed(.readsAll)
        .withTips(.toAllShards, .unordered),
        .read(
            151, "randomkey", 1, [], .generic, since: "1.0.0", "Get a random key", syntax: "",
            keys: .none,
            complexity: "O(1)", from: .collections
        ) { keyspace, call in randomKey(call, in: keyspace) }
        .loading(.nothing)
        .routed(.readsAll)
        .withTips(.toAllShards, .specialResponse, .varies),
        .read(
            152, "touch", -2, .fast, .generic, since: "3.2.1", "Count how many of the keys exist",
            syntax: "key [key ...]",
            keys: .all, from: .collections
        ) {
            var count: Int64 = 0
            while !$1.isEmpty { count += $0.entry(of: $1.key()) == nil ? 0 : 1 }
            return .reply(.integer(count))
        }.keyFlags(.inspect).loading(.nothing).withTips(.byKey, .sum),
        .read(
            33, "scan", -2, [], .generic, since: "2.8.0",
            "Iterate over the keys with a cursor",
            syntax: "cursor [MATCH pattern] [COUNT count] [TYPE type]", keys: .none,
            complexity: "O(N) where N is the number of keys asked for.", from: .scanAndGetDel,
            check: ScanOptions.check
        ) { keyspace, call throws(KVError) in
            try ScanOptions(&call).charged(by: keyspace.semantics(of: call)).scan(
                keyspace, for: call)
        }
        .loading(.nothing)
        .routed(.readsAll)
        .withTips(.varies, .specialRequest, .specialResponse),
    ]
}

extension KeyCommands {
    /// ``Keyspace/count``, with a charge for the expired keys that are not purged yet and have to be skipped.
    fileprivate static func chargedCount(of keyspace: borrowing Keyspace) -> Int {
        let count: Int = keyspace.count
        let dueHashes: Int = keyspace.shards.expiringHashes.heap.count(dueAt: keyspace.now)
        var stored: Int = 0
        for shard in keyspace.shards.indices { stored += keyspace.shards[shard].table.count }
        keyspace.charge(elements: stored - count + dueHashes)
        return count
    }

    /// Returns the first unexpired key at or after a random place, wrapping around at the end.
    fileprivate static func randomKey(_ call: CommandCall, in keyspace: borrowing Keyspace)
        -> KVAnswer
    {
        var random = keyspace.generator(for: call, Key(.empty))
        // Count a lookup. The counters seed reads that bypass the log, so the next call would otherwise return the same
        // key.
        keyspace.lookups.note(isHit: chargedCount(of: keyspace) > 0)
        let start = KeyPlace(rawValue: random.next())
        for first in [start, KeyPlace(rawValue: 0)] {
            var found: ByteView?
            keyspace.visitEntries(from: first) {
                if !$1.isDue(at: keyspace.now) { found = $1.key }
                return found == nil
            }
            if let found { return .value(found) }
        }
        return .reply(.null)
    }

    fileprivate static func delete(_ call: inout CommandCall, in keyspace: inout Keyspace)
        -> KVReply
    {
        var removed: Int64 = 0
        while !call.isEmpty {
            let key = call.key()
            guard let position = keyspace.find(key) else { continue }
            if keyspace.semantics.has(.exactChanges) {
                keyspace.recordingChange(of: key, by: Change.Cause(call.command)) {
                    $0.remove(key, at: position)
                }
            } else {
                keyspace.remove(key, at: position)
            }
            removed += 1
        }
        return .integer(removed)
    }
}
