// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// Owns the newest committed values of the keys that clients cache, and draws the writes that change them.
final class CachedKeys {
    /// The reply to a key's read, and the index of the entry since which the reply is the same.
    struct Committed {
        let value: String
        let since: LogIndex
    }

    static let database: UInt8 = 1
    /// One key equals the prefix.
    static let prefix: String = "c"
    static let strings: [String] = ["c", "c:1", "c:2", "c:3"]
    static let all: [String] = strings + [hash]
    private static let hash: String = "c:hash"

    private(set) var committed: [String: Committed] = [:]
    private var writeCount: Int = 0

    static func read(_ key: String) -> [String] {
        key == hash ? ["HMGET", key, "a", "b"] : ["GET", key]
    }

    func observeCommitted(_ store: borrowing KVStore, at index: LogIndex) {
        for key in Self.all {
            let value: String = store.query(Self.database, Self.read(key)).outline
            // A store that could not read a value is about to be replaced.
            guard !store.hasFailed else { return }
            if value != committed[key]?.value {
                committed[key] = Committed(value: value, since: index)
            }
        }
    }

    /// A value that no other write has.
    func nextValue() -> String {
        writeCount += 1
        return "v\(writeCount)"
    }

    func write(_ random: inout SplitMix64) -> ClientCall {
        let key: String = random.one(of: Self.strings)
        let other: String = random.one(of: Self.strings)
        let (value, ttl): (String, String) = (nextValue(), "\(random.number(in: 1...1500))")
        let field: String = random.one(of: ["a", "b"])
        let commands: [[String]] =
            switch random.next(below: 24) {
            case 0..<6: [["SET", key, value]]
            case 6..<9: [["SET", key, value, "PX", ttl]]
            // These keys live long enough to be evicted.
            case 9..<11: [["SET", key, value, "EX", "600"]]
            case 11..<13: [["DEL", key]]
            case 13: [["RENAME", key, other]]
            case 14: [["MSET", key, value, other, value]]
            case 15: ClientCall.transaction([["APPEND", key, value], ["DEL", other]])
            case 16: [["EVAL", "return redis.call('SET', KEYS[1], ARGV[1])", "1", key, value]]
            case 17..<21: [["HSETEX", Self.hash, "PX", ttl, "FIELDS", "1", field, value]]
            case 21..<23: [["HSET", Self.hash, field, value]]
            case _: [["FLUSHDB"]]
            }
        return ClientCall(database: Self.database, commands: commands)
    }

    /// Changes all strings.
    func overwrite() -> ClientCall {
        let command: [String] = ["MSET"] + Self.strings.flatMap { [$0, nextValue()] }
        return ClientCall(database: Self.database, commands: [command])
    }
}
