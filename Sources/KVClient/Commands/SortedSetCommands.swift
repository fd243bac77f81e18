// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KV {
    /// Adds members or changes their scores, and returns how many members are new.
    public static func zadd(
        _ key: some StoredBytes, members: [(member: some Encodable, score: Double)],
        _ condition: SetCondition = .always, onlyIf change: ScoreChange? = nil
    ) -> Command<Int> {
        CommandBuilder("ZADD", key).condition(condition).add(
            all: change.map { [$0.rawValue] } ?? []
        ).pairs(members.map { ($0.score.description, $0.member) }).returningInt
    }

    /// Adds to the score of a member, and returns the new score. A missing member counts as 0.
    public static func zincrby(_ key: some StoredBytes, member: some Encodable, by amount: Double)
        -> Command<Double>
    {
        CommandBuilder("ZINCRBY", key).doubles(amount).value(member).returningDouble
    }

    /// Removes members, and returns how many of them existed.
    public static func zrem(_ key: some StoredBytes, members: [any Encodable]) -> Command<Int> {
        CommandBuilder("ZREM", key).values(members).returningInt
    }

    /// Returns the score of a member, or nil if the member does not exist.
    public static func zscore(_ key: some StoredBytes, member: some Encodable) -> Command<Double?> {
        CommandBuilder("ZSCORE", key).value(member).returning { try $0.nonNull?.asDouble() }
    }

    /// Returns the scores of several members. A missing member gives nil.
    public static func zmscore(_ key: some StoredBytes, members: [any Encodable]) -> Command<
        [Double?]
    > {
        CommandBuilder("ZMSCORE", key).values(members).returningEach { try $0.nonNull?.asDouble() }
    }

    /// Returns the number of members in a sorted set.
    public static func zcard(_ key: some StoredBytes) -> Command<Int> {
        CommandBuilder("ZCARD", key).returningInt
    }

    /// Returns the rank of a member, or nil if it does not exist. The lowest score has rank 0.
    public static func zrank(_ key: some StoredBytes, member: some Encodable) -> Command<Int?> {
        CommandBuilder("ZRANK", key).value(member).returning { try $0.nonNull?.asInt() }
    }

    /// Returns the rank of a member, or nil if it does not exist. The highest score has rank 0.
    public static func zrevrank(_ key: some StoredBytes, member: some Encodable) -> Command<Int?> {
        CommandBuilder("ZREVRANK", key).value(member).returning { try $0.nonNull?.asInt() }
    }

    /// Counts the members in a range of scores.
    public static func zcount(
        _ key: some StoredBytes, min: Bound<Double> = .unbounded, max: Bound<Double> = .unbounded
    ) -> Command<Int> {
        CommandBuilder("ZCOUNT", key).add(all: SortedRange.scores(min: min, max: max).bounds)
            .returningInt
    }

    /// Counts the members in a range of names. All members must have the same score.
    public static func zlexcount(
        _ key: some StoredBytes, min: Bound<String> = .unbounded, max: Bound<String> = .unbounded
    ) -> Command<Int> {
        CommandBuilder("ZLEXCOUNT", key).add(all: SortedRange.names(min: min, max: max).bounds)
            .returningInt
    }

    /// Returns the members in a range, starting with the lowest score unless `reversed`.
    ///
    /// `limit` selects positions within a range of scores or names.
    public static func zrange<T: Decodable & Sendable>(
        _ key: some StoredBytes, _ range: SortedRange = .all, reversed: Bool = false,
        limit: Range<Int>? = nil, as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("ZRANGE", key).range(range, reversed, limit).returningArray(type)
    }

    /// Returns the members in a range of ranks or scores, with their scores.
    ///
    /// `limit` selects positions within a range of scores or names.
    public static func zrangeWithScores<T: Decodable & Sendable>(
        _ key: some StoredBytes, _ range: SortedRange = .all, reversed: Bool = false,
        limit: Range<Int>? = nil, as type: T.Type = String.self
    ) -> Command<[Scored<T>]> {
        CommandBuilder("ZRANGE", key).range(range, reversed, limit).add("WITHSCORES")
            .returningScored(type)
    }

    /// Stores the members in a range, and returns their number.
    ///
    /// `limit` selects positions within a range of scores or names.
    public static func zrangestore(
        _ key: some StoredBytes, _ range: SortedRange, into destination: some StoredBytes,
        reversed: Bool = false, limit: Range<Int>? = nil
    ) -> Command<Int> {
        CommandBuilder("ZRANGESTORE", destination).add(key).range(range, reversed, limit)
            .returningInt
    }

    /// Removes the members in a range, and returns their number.
    public static func zremrange(_ key: some StoredBytes, _ range: SortedRange) -> Command<Int> {
        CommandBuilder("ZREMRANGE" + range.order.rawValue, key).add(all: range.bounds).returningInt
    }

    /// Removes and returns up to `count` members with the lowest scores.
    public static func zpopmin<T: Decodable & Sendable>(
        _ key: some StoredBytes, count: Int = 1, as type: T.Type = String.self
    ) -> Command<[Scored<T>]> {
        CommandBuilder("ZPOPMIN", key).integers(count).returningScored(type)
    }

    /// Removes and returns up to `count` members with the highest scores.
    public static func zpopmax<T: Decodable & Sendable>(
        _ key: some StoredBytes, count: Int = 1, as type: T.Type = String.self
    ) -> Command<[Scored<T>]> {
        CommandBuilder("ZPOPMAX", key).integers(count).returningScored(type)
    }

    /// Waits until one of the sorted sets has a member, and pops the one with the lowest score.
    ///
    /// It returns nil when the timeout has passed. Without a timeout, it waits indefinitely.
    public static func bzpopmin<T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, as type: T.Type = String.self
    ) -> Command<(key: String, member: T, score: Double)?> {
        CommandBuilder("BZPOPMIN").keys(keys).timeout(timeout).returningScoredPop(type) {
            try $0.asText()
        }
    }

    /// Runs `bzpopmin` and returns the key as another type, such as `[UInt8]` for a key that is not UTF-8.
    public static func bzpopmin<Key: Decodable & Sendable, T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, keyAs keyType: Key.Type,
        as type: T.Type = String.self
    ) -> Command<(key: Key, member: T, score: Double)?> {
        CommandBuilder("BZPOPMIN").keys(keys).timeout(timeout).returningScoredPop(type) {
            try $0.asValue(keyType)
        }
    }

    /// Waits until one of the sorted sets has a member, and pops the one with the highest score.
    ///
    /// It returns nil when the timeout has passed. Without a timeout, it waits indefinitely.
    public static func bzpopmax<T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, as type: T.Type = String.self
    ) -> Command<(key: String, member: T, score: Double)?> {
        CommandBuilder("BZPOPMAX").keys(keys).timeout(timeout).returningScoredPop(type) {
            try $0.asText()
        }
    }

    /// Runs `bzpopmax` and returns the key as another type, such as `[UInt8]` for a key that is not UTF-8.
    public static func bzpopmax<Key: Decodable & Sendable, T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, keyAs keyType: Key.Type,
        as type: T.Type = String.self
    ) -> Command<(key: Key, member: T, score: Double)?> {
        CommandBuilder("BZPOPMAX").keys(keys).timeout(timeout).returningScoredPop(type) {
            try $0.asValue(keyType)
        }
    }

    /// Returns up to `count` random members. A negative count allows repeats.
    public static func zrandmember<T: Decodable & Sendable>(
        _ key: some StoredBytes, count: Int = 1, as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("ZRANDMEMBER", key).integers(count).returningArray(type)
    }

    /// Returns the intersection of sorted sets.
    ///
    /// The scores of each set are multiplied by its weight, and then aggregated.
    public static func zinter<T: Decodable & Sendable>(
        keys: [any StoredBytes], weights: [Double] = [], aggregate: Aggregate = .sum,
        as type: T.Type = String.self
    ) -> Command<[Scored<T>]> {
        CommandBuilder("ZINTER").countedKeys(keys).combining(weights, aggregate).add("WITHSCORES")
            .returningScored(type)
    }

    /// Stores the intersection of sorted sets, and returns its size.
    ///
    /// The scores of each set are multiplied by its weight, and then aggregated.
    public static func zinterstore(
        keys: [any StoredBytes], into destination: some StoredBytes, weights: [Double] = [],
        aggregate: Aggregate = .sum
    ) -> Command<Int> {
        CommandBuilder("ZINTERSTORE", destination).countedKeys(keys).combining(weights, aggregate)
            .returningInt
    }

    /// Returns the union of sorted sets.
    ///
    /// The scores of each set are multiplied by its weight, and then aggregated.
    public static func zunion<T: Decodable & Sendable>(
        keys: [any StoredBytes], weights: [Double] = [], aggregate: Aggregate = .sum,
        as type: T.Type = String.self
    ) -> Command<[Scored<T>]> {
        CommandBuilder("ZUNION").countedKeys(keys).combining(weights, aggregate).add("WITHSCORES")
            .returningScored(type)
    }

    /// Stores the union of sorted sets, and returns its size.
    ///
    /// The scores of each set are multiplied by its weight, and then aggregated.
    public static func zunionstore(
        keys: [any StoredBytes], into destination: some StoredBytes, weights: [Double] = [],
        aggregate: Aggregate = .sum
    ) -> Command<Int> {
        CommandBuilder("ZUNIONSTORE", destination).countedKeys(keys).combining(weights, aggregate)
            .returningInt
    }

    /// Returns the difference between the first and the other sorted sets.
    public static func zdiff<T: Decodable & Sendable>(
        keys: [any StoredBytes], as type: T.Type = String.self
    ) -> Command<[Scored<T>]> {
        CommandBuilder("ZDIFF").countedKeys(keys).add("WITHSCORES").returningScored(type)
    }

    /// Stores the difference between the first and the other sorted sets, and returns its size.
    public static func zdiffstore(keys: [any StoredBytes], into destination: some StoredBytes)
        -> Command<Int>
    {
        CommandBuilder("ZDIFFSTORE", destination).countedKeys(keys).returningInt
    }
}

extension CommandBuilder {
    fileprivate func range(_ range: KV.SortedRange, _ reversed: Bool, _ limit: Range<Int>?) -> Self
    {
        let isByRank = range.order == .rank
        return add(all: reversed && !isByRank ? Array(range.bounds.reversed()) : range.bounds)
            .flag(range.order.rawValue, if: !isByRank).flag("REV", if: reversed)
            .add(
                all: limit.map {
                    ["LIMIT", "\($0.lowerBound)", "\($0.clamped(to: 0..<Int.max).count)"]
                } ?? [])
    }

    fileprivate func combining(_ weights: [Double], _ aggregate: KV.Aggregate) -> Self {
        flag("WEIGHTS", if: !weights.isEmpty).add(all: weights.map(\.description)).add(
            "AGGREGATE", aggregate.rawValue)
    }

    fileprivate func returningScored<T: Decodable & Sendable>(_ type: T.Type)
        -> KV.Command<[KV.Scored<T>]>
    {
        returning { try $0.asScored(type) }
    }

    fileprivate func returningScoredPop<Key, T: Decodable & Sendable>(
        _ type: T.Type, key: @escaping @Sendable (Value) throws -> Key
    ) -> KV.Command<(key: Key, member: T, score: Double)?> {
        returning { reply in
            guard let parts = try reply.nonNull?.asArray(minimumCount: 3) else { return nil }
            return (try key(parts[0]), try parts[1].asValue(type), try parts[2].asDouble())
        }
    }
}
