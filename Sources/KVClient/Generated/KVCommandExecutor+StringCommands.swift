// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/StringCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Returns the value of a key, or nil if the key does not exist. Without `as`, it returns bytes.
    /// - Throws: ``ClientError``.
    public func get<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = [UInt8].self
    ) async throws(ClientError) -> T? {
        try await execute(KV.get(key, as: type))
    }

    /// Sets a key, and returns whether it did: false means that the condition did not hold.
    /// - Throws: ``ClientError``.
    @discardableResult
    @_disfavoredOverload
    public func set(
        _ key: some StoredBytes, to value: some Encodable & Sendable, expires: Expiry = .never,
        _ condition: SetCondition = .always
    ) async throws(ClientError) -> Bool {
        try await execute(KV.set(key, to: value, expires: expires, condition))
    }

    /// Sets a key only if it has the expected value, and returns whether it did.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func setifeq(
        _ key: some StoredBytes, to value: some Encodable & Sendable,
        expected: some Encodable & Sendable, expires: Expiry = .never
    ) async throws(ClientError) -> Bool {
        try await execute(KV.setifeq(key, to: value, expected: expected, expires: expires))
    }

    /// Deletes a key only if it has the given value, and returns whether it did.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func delifeq(_ key: some StoredBytes, value: some Encodable & Sendable)
        async throws(ClientError) -> Bool
    {
        try await execute(KV.delifeq(key, value: value))
    }

    /// Sets a key, and returns its previous value.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func getset<T: Decodable & Sendable>(
        _ key: some StoredBytes, to value: some Encodable & Sendable, expires: Expiry = .never,
        as type: T.Type = String.self
    ) async throws(ClientError) -> T? {
        try await execute(KV.getset(key, to: value, expires: expires, as: type))
    }

    /// Deletes a key, and returns its value.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func getdel<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) async throws(ClientError) -> T? {
        try await execute(KV.getdel(key, as: type))
    }

    /// Returns the value of a key, and changes its TTL.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func getex<T: Decodable & Sendable>(
        _ key: some StoredBytes, expires: Expiry, as type: T.Type = String.self
    ) async throws(ClientError) -> T? {
        try await execute(KV.getex(key, expires: expires, as: type))
    }

    /// Returns the values of several keys, read atomically. A missing key gives nil.
    /// - Throws: ``ClientError``.
    public func mget<T: Decodable & Sendable>(
        keys: [any StoredBytes], as type: T.Type = String.self
    ) async throws(ClientError) -> [T?] {
        try await execute(KV.mget(keys: keys, as: type))
    }

    /// Sets several keys atomically.
    /// - Throws: ``ClientError``.
    public func mset(_ values: [String: any Encodable & Sendable]) async throws(ClientError) {
        try await execute(KV.mset(values))
    }

    /// Sets several keys only if none of them exists, and returns whether it did.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func msetnx(_ values: [String: any Encodable & Sendable]) async throws(ClientError)
        -> Bool
    {
        try await execute(KV.msetnx(values))
    }

    /// Adds to the integer in a key, and returns the new value. A missing key counts as 0.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func incr(_ key: some StoredBytes, by amount: Int = 1) async throws(ClientError) -> Int {
        try await execute(KV.incr(key, by: amount))
    }

    /// Subtracts from the integer in a key, and returns the new value. A missing key counts as 0.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func decr(_ key: some StoredBytes, by amount: Int = 1) async throws(ClientError) -> Int {
        try await execute(KV.decr(key, by: amount))
    }

    /// Adds to the number in a key, and returns the new value. A missing key counts as 0.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func incrbyfloat(_ key: some StoredBytes, by amount: Double) async throws(ClientError)
        -> Double
    {
        try await execute(KV.incrbyfloat(key, by: amount))
    }

    /// Appends bytes to the value of a key, and returns the new length in bytes.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func append(_ value: some StoredBytes, to key: some StoredBytes)
        async throws(ClientError) -> Int
    {
        try await execute(KV.append(value, to: key))
    }

    /// Returns the length of a key's value in bytes; 0 if the key does not exist.
    /// - Throws: ``ClientError``.
    public func strlen(_ key: some StoredBytes) async throws(ClientError) -> Int {
        try await execute(KV.strlen(key))
    }

    /// Returns the bytes from offset `start` through `end`. Negative offsets count from the end.
    /// - Throws: ``ClientError``.
    public func getrange<T: Decodable & Sendable>(
        _ key: some StoredBytes, start: Int, end: Int, as type: T.Type = String.self
    ) async throws(ClientError) -> T {
        try await execute(KV.getrange(key, start: start, end: end, as: type))
    }

    /// Overwrites bytes from an offset on, and returns the new length in bytes.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func setrange(_ key: some StoredBytes, offset: Int, to value: some StoredBytes)
        async throws(ClientError) -> Int
    {
        try await execute(KV.setrange(key, offset: offset, to: value))
    }
}
