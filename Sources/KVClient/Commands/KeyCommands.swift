// SPDX-License-Identifier: Apache-2.0

extension KV {
    /// The data type of a key.
    public enum KeyType: String, Sendable {
        /// A string, which can hold a bitmap or a HyperLogLog.
        case string
        /// A hash.
        case hash
        /// A list.
        case list
        /// A set.
        case set
        /// A sorted set, which can hold a geospatial index.
        case sortedSet = "zset"
        /// A stream.
        case stream
    }
}

extension KV {
    /// Deletes keys, and returns how many of them existed.
    public static func del(keys: [any StoredBytes]) -> Command<Int> {
        CommandBuilder("DEL").keys(keys).returningInt
    }

    /// Returns how many of the keys exist. A key that is named twice counts twice.
    public static func exists(keys: [any StoredBytes]) -> Command<Int> {
        CommandBuilder("EXISTS").keys(keys).returningInt
    }

    /// Returns the data type of a key, or nil if the key does not exist.
    ///
    /// It fails for a JSON document, for which `KeyType` has no case. `typeName` works for every key.
    public static func type(_ key: some StoredBytes) -> Command<KeyType?> {
        CommandBuilder("TYPE", key).returning {
            let name: String = try $0.asText()
            guard name != "none", KeyType(rawValue: name) == nil else {
                return KeyType(rawValue: name)
            }
            throw CodingFailure("KeyType has no case for the type \(name); use typeName")
        }
    }

    /// Returns the name of a key's data type, such as `hash` or `ReJSON-RL`, or nil if the key does not exist.
    public static func typeName(_ key: some StoredBytes) -> Command<String?> {
        CommandBuilder("TYPE", key).returning { try $0.asText() == "none" ? nil : try $0.asText() }
    }

    /// Renames a key, and replaces any key with the new name. It fails if the key does not exist.
    public static func rename(_ key: some StoredBytes, to newKey: some StoredBytes) -> Command<Void>
    {
        CommandBuilder("RENAME", key).add(newKey).returningVoid
    }

    /// Renames a key unless the new name is taken, and returns whether it did.
    public static func renamenx(_ key: some StoredBytes, to newKey: some StoredBytes) -> Command<
        Bool
    > {
        CommandBuilder("RENAMENX", key).add(newKey).returningBool
    }

    /// Copies a key, and returns whether it did. An existing destination needs `replace`.
    public static func copy(
        _ key: some StoredBytes, to destination: some StoredBytes, replace: Bool = false
    ) -> Command<Bool> {
        CommandBuilder("COPY", key).add(destination).flag("REPLACE", if: replace).returningBool
    }

    /// Returns all keys that match a glob pattern. For many keys, use `scan`.
    public static func keys<T: Decodable & Sendable>(
        matching pattern: String, as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("KEYS").add(pattern).returningArray(type)
    }

    /// Returns a random key, or nil if there are no keys.
    public static func randomkey<T: Decodable & Sendable>(as type: T.Type = String.self) -> Command<
        T?
    > {
        CommandBuilder("RANDOMKEY").returningOptional(type)
    }

    /// Returns the number of keys.
    public static func dbsize() -> Command<Int> {
        CommandBuilder("DBSIZE").returningInt
    }

    /// Deletes all keys of the database.
    public static func flushdb() -> Command<Void> {
        CommandBuilder("FLUSHDB").returningVoid
    }

    /// Sets the TTL of a key, and returns whether it did. A TTL of zero deletes the key.
    public static func expire(
        _ key: some StoredBytes, after time: Duration, _ condition: ExpireCondition? = nil
    ) -> Command<Bool> {
        CommandBuilder("PEXPIRE", key).integers(time.wholeMilliseconds).condition(condition)
            .returningBool
    }

    /// Sets when a key expires, in milliseconds since 1970, and returns whether it did.
    public static func expireat(
        _ key: some StoredBytes, unixMilliseconds: Int, _ condition: ExpireCondition? = nil
    ) -> Command<Bool> {
        CommandBuilder("PEXPIREAT", key).integers(unixMilliseconds).condition(condition)
            .returningBool
    }

    /// Removes the TTL of a key, and returns whether the key had one.
    public static func persist(_ key: some StoredBytes) -> Command<Bool> {
        CommandBuilder("PERSIST", key).returningBool
    }

    /// Returns the TTL of a key.
    public static func ttl(_ key: some StoredBytes) -> Command<TimeToLive> {
        CommandBuilder("PTTL", key).returning { try $0.asTimeToLive() }
    }

    /// Returns when a key expires, in milliseconds since 1970; nil if it is missing or has no TTL.
    public static func expiretime(_ key: some StoredBytes) -> Command<Int?> {
        CommandBuilder("PEXPIRETIME", key).returningInt.map { $0 < 0 ? nil : $0 }
    }

    /// Returns a key's value in the RDB format, or nil if the key does not exist.
    public static func dump(_ key: some StoredBytes) -> Command<[UInt8]?> {
        CommandBuilder("DUMP", key).returningOptional([UInt8].self)
    }

    /// Creates a key from the result of `dump`. An existing key is an error without `replace`.
    public static func restore(
        _ key: some StoredBytes, from payload: [UInt8], ttl: Duration? = nil, replace: Bool = false
    ) -> Command<Void> {
        CommandBuilder("RESTORE", key).integers(ttl.map { max(1, $0.wholeMilliseconds) } ?? 0).add(
            payload
        ).flag("REPLACE", if: replace).returningVoid
    }

    /// Returns the revision of a key, which grows with every change; 0 if the key does not exist.
    ///
    /// It cannot be part of a transaction.
    public static func revision(_ key: some StoredBytes) -> Command<Int> {
        CommandBuilder("KV.REVISION", key).returningInt
    }

    /// Publishes a message, and returns the number of receivers on the member that got the command.
    public static func publish(_ message: some Encodable, to channel: String) -> Command<Int> {
        CommandBuilder("PUBLISH").add(channel).value(message).returningInt
    }
}
