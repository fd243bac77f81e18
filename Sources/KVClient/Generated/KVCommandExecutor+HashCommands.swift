// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/HashCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Sets fields of a hash, and returns how many of them are new.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func hset(_ key: some StoredBytes, fields: [String: any Encodable & Sendable])
        async throws(ClientError) -> Int
    {
        try await execute(KV.hset(key, fields: fields))
    }

    /// Sets fields whose names may be any bytes, and returns how many of them are new.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func hset(_ key: some StoredBytes, pairs: [(any StoredBytes, any Encodable & Sendable)])
        async throws(ClientError) -> Int
    {
        try await execute(KV.hset(key, pairs: pairs))
    }

    /// Sets a field unless it exists, and returns whether it did.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func hsetnx(
        _ key: some StoredBytes, field: some StoredBytes, to value: some Encodable & Sendable
    ) async throws(ClientError) -> Bool {
        try await execute(KV.hsetnx(key, field: field, to: value))
    }

    /// Returns the value of a field, or nil if the field does not exist.
    /// - Throws: ``ClientError``.
    public func hget<T: Decodable & Sendable>(
        _ key: some StoredBytes, field: some StoredBytes, as type: T.Type = String.self
    ) async throws(ClientError) -> T? {
        try await execute(KV.hget(key, field: field, as: type))
    }

    /// Returns the values of several fields. A missing field gives nil.
    /// - Throws: ``ClientError``.
    public func hmget<T: Decodable & Sendable>(
        _ key: some StoredBytes, fields: [any StoredBytes], as type: T.Type = String.self
    ) async throws(ClientError) -> [T?] {
        try await execute(KV.hmget(key, fields: fields, as: type))
    }

    /// Returns all fields of a hash with their values. The field names must be UTF-8, and must differ as Swift strings.
    /// - Throws: ``ClientError``.
    public func hgetall<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) async throws(ClientError) -> [String: T] {
        try await execute(KV.hgetall(key, as: type))
    }

    /// Returns all fields of a hash with their values, as pairs that keep each name exactly as it is stored.
    /// - Throws: ``ClientError``.
    public func hgetall<Field: Decodable & Sendable, T: Decodable & Sendable>(
        _ key: some StoredBytes, fieldsAs fieldType: Field.Type, as type: T.Type = String.self
    ) async throws(ClientError) -> [(field: Field, value: T)] {
        try await execute(KV.hgetall(key, fieldsAs: fieldType, as: type))
    }

    /// Deletes fields, and returns how many of them existed.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func hdel(_ key: some StoredBytes, fields: [any StoredBytes]) async throws(ClientError)
        -> Int
    {
        try await execute(KV.hdel(key, fields: fields))
    }

    /// Deletes fields, and returns their values. A missing field gives nil.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func hgetdel<T: Decodable & Sendable>(
        _ key: some StoredBytes, fields: [any StoredBytes], as type: T.Type = String.self
    ) async throws(ClientError) -> [T?] {
        try await execute(KV.hgetdel(key, fields: fields, as: type))
    }

    /// Returns whether a field exists.
    /// - Throws: ``ClientError``.
    public func hexists(_ key: some StoredBytes, field: some StoredBytes) async throws(ClientError)
        -> Bool
    {
        try await execute(KV.hexists(key, field: field))
    }

    /// Returns the number of fields in a hash.
    /// - Throws: ``ClientError``.
    public func hlen(_ key: some StoredBytes) async throws(ClientError) -> Int {
        try await execute(KV.hlen(key))
    }

    /// Returns the field names of a hash.
    /// - Throws: ``ClientError``.
    public func hkeys<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.hkeys(key, as: type))
    }

    /// Returns the values of a hash.
    /// - Throws: ``ClientError``.
    public func hvals<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.hvals(key, as: type))
    }

    /// Returns the length of a field's value in bytes; 0 if the field does not exist.
    /// - Throws: ``ClientError``.
    public func hstrlen(_ key: some StoredBytes, field: some StoredBytes) async throws(ClientError)
        -> Int
    {
        try await execute(KV.hstrlen(key, field: field))
    }

    /// Adds to the integer in a field, and returns the new value. A missing field counts as 0.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func hincrby(_ key: some StoredBytes, field: some StoredBytes, by amount: Int = 1)
        async throws(ClientError) -> Int
    {
        try await execute(KV.hincrby(key, field: field, by: amount))
    }

    /// Adds to the number in a field, and returns the new value. A missing field counts as 0.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func hincrbyfloat(_ key: some StoredBytes, field: some StoredBytes, by amount: Double)
        async throws(ClientError) -> Double
    {
        try await execute(KV.hincrbyfloat(key, field: field, by: amount))
    }

    /// Returns up to `count` random field names. A negative count allows repeats.
    /// - Throws: ``ClientError``.
    public func hrandfield<T: Decodable & Sendable>(
        _ key: some StoredBytes, count: Int = 1, as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.hrandfield(key, count: count, as: type))
    }

    /// Sets the TTL of fields, and returns for each whether it did. A TTL of zero deletes them.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func hexpire(
        _ key: some StoredBytes, fields: [any StoredBytes], after time: Duration,
        _ condition: KV.ExpireCondition? = nil
    ) async throws(ClientError) -> [Bool] {
        try await execute(KV.hexpire(key, fields: fields, after: time, condition))
    }

    /// Removes the TTL of fields, and returns for each whether it had one.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func hpersist(_ key: some StoredBytes, fields: [any StoredBytes])
        async throws(ClientError) -> [Bool]
    {
        try await execute(KV.hpersist(key, fields: fields))
    }

    /// Returns the TTL of each field.
    /// - Throws: ``ClientError``.
    public func httl(_ key: some StoredBytes, fields: [any StoredBytes]) async throws(ClientError)
        -> [TimeToLive]
    {
        try await execute(KV.httl(key, fields: fields))
    }
}
