// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/SetCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Adds members to a set, and returns how many of them are new.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func sadd(_ key: some StoredBytes, members: [any Encodable & Sendable])
        async throws(ClientError) -> Int
    {
        try await execute(KV.sadd(key, members: members))
    }

    /// Removes members from a set, and returns how many of them existed.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func srem(_ key: some StoredBytes, members: [any Encodable & Sendable])
        async throws(ClientError) -> Int
    {
        try await execute(KV.srem(key, members: members))
    }

    /// Returns the members of a set, in no particular order.
    /// - Throws: ``ClientError``.
    public func smembers<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.smembers(key, as: type))
    }

    /// Returns whether a set contains a member.
    /// - Throws: ``ClientError``.
    public func sismember(_ key: some StoredBytes, member: some Encodable & Sendable)
        async throws(ClientError) -> Bool
    {
        try await execute(KV.sismember(key, member: member))
    }

    /// Returns for each member whether the set contains it.
    /// - Throws: ``ClientError``.
    public func smismember(_ key: some StoredBytes, members: [any Encodable & Sendable])
        async throws(ClientError) -> [Bool]
    {
        try await execute(KV.smismember(key, members: members))
    }

    /// Returns the number of members in a set.
    /// - Throws: ``ClientError``.
    public func scard(_ key: some StoredBytes) async throws(ClientError) -> Int {
        try await execute(KV.scard(key))
    }

    /// Removes and returns up to `count` random members.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func spop<T: Decodable & Sendable>(
        _ key: some StoredBytes, count: Int = 1, as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.spop(key, count: count, as: type))
    }

    /// Returns up to `count` random members. A negative count allows repeats.
    /// - Throws: ``ClientError``.
    public func srandmember<T: Decodable & Sendable>(
        _ key: some StoredBytes, count: Int = 1, as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.srandmember(key, count: count, as: type))
    }

    /// Moves a member to another set, and returns whether the source contained it.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func smove(
        _ key: some StoredBytes, to destination: some StoredBytes, member: some Encodable & Sendable
    ) async throws(ClientError) -> Bool {
        try await execute(KV.smove(key, to: destination, member: member))
    }

    /// Returns the size of the intersection of sets. It stops counting at `limit`.
    /// - Throws: ``ClientError``.
    public func sintercard(keys: [any StoredBytes], limit: Int? = nil) async throws(ClientError)
        -> Int
    {
        try await execute(KV.sintercard(keys: keys, limit: limit))
    }

    /// Returns the intersection of sets.
    /// - Throws: ``ClientError``.
    public func sinter<T: Decodable & Sendable>(
        keys: [any StoredBytes], as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.sinter(keys: keys, as: type))
    }

    /// Stores the intersection of sets, and returns its size.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func sinterstore(keys: [any StoredBytes], into destination: some StoredBytes)
        async throws(ClientError) -> Int
    {
        try await execute(KV.sinterstore(keys: keys, into: destination))
    }

    /// Returns the union of sets.
    /// - Throws: ``ClientError``.
    public func sunion<T: Decodable & Sendable>(
        keys: [any StoredBytes], as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.sunion(keys: keys, as: type))
    }

    /// Stores the union of sets, and returns its size.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func sunionstore(keys: [any StoredBytes], into destination: some StoredBytes)
        async throws(ClientError) -> Int
    {
        try await execute(KV.sunionstore(keys: keys, into: destination))
    }

    /// Returns the difference between the first and the other sets.
    /// - Throws: ``ClientError``.
    public func sdiff<T: Decodable & Sendable>(
        keys: [any StoredBytes], as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.sdiff(keys: keys, as: type))
    }

    /// Stores the difference between the first and the other sets, and returns its size.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func sdiffstore(keys: [any StoredBytes], into destination: some StoredBytes)
        async throws(ClientError) -> Int
    {
        try await execute(KV.sdiffstore(keys: keys, into: destination))
    }
}
