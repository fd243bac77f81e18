// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/KeyCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Deletes keys, and returns how many of them existed.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func del(keys: [any StoredBytes]) async throws(ClientError) -> Int {
        try await execute(KV.del(keys: keys))
    }

    /// Returns how many of the keys exist. A key that is named twice counts twice.
    /// - Throws: ``ClientError``.
    public func exists(keys: [any StoredBytes]) async throws(ClientError) -> Int {
        try await execute(KV.exists(keys: keys))
    }

    /// Returns the data type of a key, or nil if the key does not exist.
    ///
    /// It fails for a JSON document, for which `KeyType` has no case. `typeName` works for every key.
    /// - Throws: ``ClientError``.
    public func type(_ key: some StoredBytes) async throws(ClientError) -> KV.KeyType? {
        try await execute(KV.type(key))
    }

    /// Returns the name of a key's data type, such as `hash` or `ReJSON-RL`, or nil if the key does not exist.
    /// - Throws: ``ClientError``.
    public func typeName(_ key: some StoredBytes) async throws(ClientError) -> String? {
        try await execute(KV.typeName(key))
    }

    /// Renames a key, and replaces any key with the new name. It fails if the key does not exist.
    /// - Throws: ``ClientError``.
    public func rename(_ key: some StoredBytes, to newKey: some StoredBytes)
        async throws(ClientError)
    {
        try await execute(KV.rename(key, to: newKey))
    }

    /// Renames a key unless the new name is taken, and returns whether it did.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func renamenx(_ key: some StoredBytes, to newKey: some StoredBytes)
        async throws(ClientError) -> Bool
    {
        try await execute(KV.renamenx(key, to: newKey))
    }

    /// Copies a key, and returns whether it did. An existing destination needs `replace`.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func copy(
        _ key: some StoredBytes, to destination: some StoredBytes, replace: Bool = false
    ) async throws(ClientError) -> Bool {
        try await execute(KV.copy(key, to: destination, replace: replace))
    }

    /// Returns all keys that match a glob pattern. For many keys, use `scan`.
    /// - Throws: ``ClientError``.
    public func keys<T: Decodable & Sendable>(
        matching pattern: String, as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.keys(matching: pattern, as: type))
    }

    /// Returns a random key, or nil if there are no keys.
    /// - Throws: ``ClientError``.
    public func randomkey<T: Decodable & Sendable>(as type: T.Type = String.self)
        async throws(ClientError) -> T?
    {
        try await execute(KV.randomkey(as: type))
    }

    /// Returns the number of keys.
    /// - Throws: ``ClientError``.
    public func dbsize() async throws(ClientError) -> Int {
        try await execute(KV.dbsize())
    }

    /// Deletes all keys of the database.
    /// - Throws: ``ClientError``.
    public func flushdb() async throws(ClientError) {
        try await execute(KV.flushdb())
    }

    /// Sets the TTL of a key, and returns whether it did. A TTL of zero deletes the key.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func expire(
        _ key: some StoredBytes, after time: Duration, _ condition: KV.ExpireCondition? = nil
    ) async throws(ClientError) -> Bool {
        try await execute(KV.expire(key, after: time, condition))
    }

    /// Sets when a key expires, in milliseconds since 1970, and returns whether it did.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func expireat(
        _ key: some StoredBytes, unixMilliseconds: Int, _ condition: KV.ExpireCondition? = nil
    ) async throws(ClientError) -> Bool {
        try await execute(KV.expireat(key, unixMilliseconds: unixMilliseconds, condition))
    }

    /// Removes the TTL of a key, and returns whether the key had one.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func persist(_ key: some StoredBytes) async throws(ClientError) -> Bool {
        try await execute(KV.persist(key))
    }

    /// Returns the TTL of a key.
    /// - Throws: ``ClientError``.
    public func ttl(_ key: some StoredBytes) async throws(ClientError) -> TimeToLive {
        try await execute(KV.ttl(key))
    }

    /// Returns when a key expires, in milliseconds since 1970; nil if it is missing or has no TTL.
    /// - Throws: ``ClientError``.
    public func expiretime(_ key: some StoredBytes) async throws(ClientError) -> Int? {
        try await execute(KV.expiretime(key))
    }

    /// Returns a key's value in the RDB format, or nil if the key does not exist.
    /// - Throws: ``ClientError``.
    public func dump(_ key: some StoredBytes) async throws(ClientError) -> [UInt8]? {
        try await execute(KV.dump(key))
    }

    /// Creates a key from the result of `dump`. An existing key is an error without `replace`.
    /// - Throws: ``ClientError``.
    public func restore(
        _ key: some StoredBytes, from payload: [UInt8], ttl: Duration? = nil, replace: Bool = false
    ) async throws(ClientError) {
        try await execute(KV.restore(key, from: payload, ttl: ttl, replace: replace))
    }

    /// Returns the revision of a key, which grows with every change; 0 if the key does not exist.
    ///
    /// It cannot be part of a transaction.
    /// - Throws: ``ClientError``.
    public func revision(_ key: some StoredBytes) async throws(ClientError) -> Int {
        try await execute(KV.revision(key))
    }

    /// Publishes a message, and returns the number of receivers on the member that got the command.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func publish(_ message: some Encodable & Sendable, to channel: String)
        async throws(ClientError) -> Int
    {
        try await execute(KV.publish(message, to: channel))
    }
}
