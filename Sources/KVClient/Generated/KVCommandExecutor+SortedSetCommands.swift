// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/SortedSetCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Adds members or changes their scores, and returns how many members are new.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func zadd(
        _ key: some StoredBytes, members: [(member: some Encodable & Sendable, score: Double)],
        _ condition: SetCondition = .always, onlyIf change: KV.ScoreChange? = nil
    ) async throws(ClientError) -> Int {
        try await execute(KV.zadd(key, members: members, condition, onlyIf: change))
    }

    /// Adds to the score of a member, and returns the new score. A missing member counts as 0.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func zincrby(
        _ key: some StoredBytes, member: some Encodable & Sendable, by amount: Double
    ) async throws(ClientError) -> Double {
        try await execute(KV.zincrby(key, member: member, by: amount))
    }

    /// Removes members, and returns how many of them existed.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func zrem(_ key: some StoredBytes, members: [any Encodable & Sendable])
        async throws(ClientError) -> Int
    {
        try await execute(KV.zrem(key, members: members))
    }

    /// Returns the score of a member, or nil if the member does not exist.
    /// - Throws: ``ClientError``.
    public func zscore(_ key: some StoredBytes, member: some Encodable & Sendable)
        async throws(ClientError) -> Double?
    {
        try await execute(KV.zscore(key, member: member))
    }

    /// Returns the scores of several members. A missing member gives nil.
    /// - Throws: ``ClientError``.
    public func zmscore(_ key: some StoredBytes, members: [any Encodable & Sendable])
        async throws(ClientError) -> [Double?]
    {
        try await execute(KV.zmscore(key, members: members))
    }

    /// Returns the number of members in a sorted set.
    /// - Throws: ``ClientError``.
    public func zcard(_ key: some StoredBytes) async throws(ClientError) -> Int {
        try await execute(KV.zcard(key))
    }

    /// Returns the rank of a member, or nil if it does not exist. The lowest score has rank 0.
    /// - Throws: ``ClientError``.
    public func zrank(_ key: some StoredBytes, member: some Encodable & Sendable)
        async throws(ClientError) -> Int?
    {
        try await execute(KV.zrank(key, member: member))
    }

    /// Returns the rank of a member, or nil if it does not exist. The highest score has rank 0.
    /// - Throws: ``ClientError``.
    public func zrevrank(_ key: some StoredBytes, member: some Encodable & Sendable)
        async throws(ClientError) -> Int?
    {
        try await execute(KV.zrevrank(key, member: member))
    }

    /// Counts the members in a range of scores.
    /// - Throws: ``ClientError``.
    public func zcount(
        _ key: some StoredBytes, min: KV.Bound<Double> = .unbounded,
        max: KV.Bound<Double> = .unbounded
    ) async throws(ClientError) -> Int {
        try await execute(KV.zcount(key, min: min, max: max))
    }

    /// Counts the members in a range of names. All members must have the same score.
    /// - Throws: ``ClientError``.
    public func zlexcount(
        _ key: some StoredBytes, min: KV.Bound<String> = .unbounded,
        max: KV.Bound<String> = .unbounded
    ) async throws(ClientError) -> Int {
        try await execute(KV.zlexcount(key, min: min, max: max))
    }

    /// Returns the members in a range, starting with the lowest score unless `reversed`.
    ///
    /// `limit` selects positions within a range of scores or names.
    /// - Throws: ``ClientError``.
    public func zrange<T: Decodable & Sendable>(
        _ key: some StoredBytes, _ range: KV.SortedRange = .all, reversed: Bool = false,
        limit: Range<Int>? = nil, as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.zrange(key, range, reversed: reversed, limit: limit, as: type))
    }

    /// Returns the members in a range of ranks or scores, with their scores.
    ///
    /// `limit` selects positions within a range of scores or names.
    /// - Throws: ``ClientError``.
    public func zrangeWithScores<T: Decodable & Sendable>(
        _ key: some StoredBytes, _ range: KV.SortedRange = .all, reversed: Bool = false,
        limit: Range<Int>? = nil, as type: T.Type = String.self
    ) async throws(ClientError) -> [KV.Scored<T>] {
        try await execute(
            KV.zrangeWithScores(key, range, reversed: reversed, limit: limit, as: type))
    }

    /// Stores the members in a range, and returns their number.
    ///
    /// `limit` selects positions within a range of scores or names.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func zrangestore(
        _ key: some StoredBytes, _ range: KV.SortedRange, into destination: some StoredBytes,
        reversed: Bool = false, limit: Range<Int>? = nil
    ) async throws(ClientError) -> Int {
        try await execute(
            KV.zrangestore(key, range, into: destination, reversed: reversed, limit: limit))
    }

    /// Removes the members in a range, and returns their number.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func zremrange(_ key: some StoredBytes, _ range: KV.SortedRange)
        async throws(ClientError) -> Int
    {
        try await execute(KV.zremrange(key, range))
    }

    /// Removes and returns up to `count` members with the lowest scores.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func zpopmin<T: Decodable & Sendable>(
        _ key: some StoredBytes, count: Int = 1, as type: T.Type = String.self
    ) async throws(ClientError) -> [KV.Scored<T>] {
        try await execute(KV.zpopmin(key, count: count, as: type))
    }

    /// Removes and returns up to `count` members with the highest scores.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func zpopmax<T: Decodable & Sendable>(
        _ key: some StoredBytes, count: Int = 1, as type: T.Type = String.self
    ) async throws(ClientError) -> [KV.Scored<T>] {
        try await execute(KV.zpopmax(key, count: count, as: type))
    }

    /// Waits until one of the sorted sets has a member, and pops the one with the lowest score.
    ///
    /// It returns nil when the timeout has passed. Without a timeout, it waits indefinitely.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func bzpopmin<T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, as type: T.Type = String.self
    ) async throws(ClientError) -> (key: String, member: T, score: Double)? {
        try await execute(KV.bzpopmin(keys: keys, timeout: timeout, as: type))
    }

    /// Runs `bzpopmin` and returns the key as another type, such as `[UInt8]` for a key that is not UTF-8.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func bzpopmin<Key: Decodable & Sendable, T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, keyAs keyType: Key.Type,
        as type: T.Type = String.self
    ) async throws(ClientError) -> (key: Key, member: T, score: Double)? {
        try await execute(KV.bzpopmin(keys: keys, timeout: timeout, keyAs: keyType, as: type))
    }

    /// Waits until one of the sorted sets has a member, and pops the one with the highest score.
    ///
    /// It returns nil when the timeout has passed. Without a timeout, it waits indefinitely.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func bzpopmax<T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, as type: T.Type = String.self
    ) async throws(ClientError) -> (key: String, member: T, score: Double)? {
        try await execute(KV.bzpopmax(keys: keys, timeout: timeout, as: type))
    }

    /// Runs `bzpopmax` and returns the key as another type, such as `[UInt8]` for a key that is not UTF-8.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func bzpopmax<Key: Decodable & Sendable, T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, keyAs keyType: Key.Type,
        as type: T.Type = String.self
    ) async throws(ClientError) -> (key: Key, member: T, score: Double)? {
        try await execute(KV.bzpopmax(keys: keys, timeout: timeout, keyAs: keyType, as: type))
    }

    /// Returns up to `count` random members. A negative count allows repeats.
    /// - Throws: ``ClientError``.
    public func zrandmember<T: Decodable & Sendable>(
        _ key: some StoredBytes, count: Int = 1, as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.zrandmember(key, count: count, as: type))
    }

    /// Returns the intersection of sorted sets.
    ///
    /// The scores of each set are multiplied by its weight, and then aggregated.
    /// - Throws: ``ClientError``.
    public func zinter<T: Decodable & Sendable>(
        keys: [any StoredBytes], weights: [Double] = [], aggregate: KV.Aggregate = .sum,
        as type: T.Type = String.self
    ) async throws(ClientError) -> [KV.Scored<T>] {
        try await execute(KV.zinter(keys: keys, weights: weights, aggregate: aggregate, as: type))
    }

    /// Stores the intersection of sorted sets, and returns its size.
    ///
    /// The scores of each set are multiplied by its weight, and then aggregated.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func zinterstore(
        keys: [any StoredBytes], into destination: some StoredBytes, weights: [Double] = [],
        aggregate: KV.Aggregate = .sum
    ) async throws(ClientError) -> Int {
        try await execute(
            KV.zinterstore(keys: keys, into: destination, weights: weights, aggregate: aggregate))
    }

    /// Returns the union of sorted sets.
    ///
    /// The scores of each set are multiplied by its weight, and then aggregated.
    /// - Throws: ``ClientError``.
    public func zunion<T: Decodable & Sendable>(
        keys: [any StoredBytes], weights: [Double] = [], aggregate: KV.Aggregate = .sum,
        as type: T.Type = String.self
    ) async throws(ClientError) -> [KV.Scored<T>] {
        try await execute(KV.zunion(keys: keys, weights: weights, aggregate: aggregate, as: type))
    }

    /// Stores the union of sorted sets, and returns its size.
    ///
    /// The scores of each set are multiplied by its weight, and then aggregated.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func zunionstore(
        keys: [any StoredBytes], into destination: some StoredBytes, weights: [Double] = [],
        aggregate: KV.Aggregate = .sum
    ) async throws(ClientError) -> Int {
        try await execute(
            KV.zunionstore(keys: keys, into: destination, weights: weights, aggregate: aggregate))
    }

    /// Returns the difference between the first and the other sorted sets.
    /// - Throws: ``ClientError``.
    public func zdiff<T: Decodable & Sendable>(
        keys: [any StoredBytes], as type: T.Type = String.self
    ) async throws(ClientError) -> [KV.Scored<T>] {
        try await execute(KV.zdiff(keys: keys, as: type))
    }

    /// Stores the difference between the first and the other sorted sets, and returns its size.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func zdiffstore(keys: [any StoredBytes], into destination: some StoredBytes)
        async throws(ClientError) -> Int
    {
        try await execute(KV.zdiffstore(keys: keys, into: destination))
    }
}
