// SPDX-License-Identifier: Apache-2.0

extension KV {
    /// Adds members to a set, and returns how many of them are new.
    public static func sadd(_ key: some StoredBytes, members: [any Encodable]) -> Command<Int> {
        CommandBuilder("SADD", key).values(members).returningInt
    }

    /// Removes members from a set, and returns how many of them existed.
    public static func srem(_ key: some StoredBytes, members: [any Encodable]) -> Command<Int> {
        CommandBuilder("SREM", key).values(members).returningInt
    }

    /// Returns the members of a set, in no particular order.
    public static func smembers<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("SMEMBERS", key).returningArray(type)
    }

    /// Returns whether a set contains a member.
    public static func sismember(_ key: some StoredBytes, member: some Encodable) -> Command<Bool> {
        CommandBuilder("SISMEMBER", key).value(member).returningBool
    }

    /// Returns for each member whether the set contains it.
    public static func smismember(_ key: some StoredBytes, members: [any Encodable]) -> Command<
        [Bool]
    > {
        CommandBuilder("SMISMEMBER", key).values(members).returningEach { try $0.asInt() > 0 }
    }

    /// Returns the number of members in a set.
    public static func scard(_ key: some StoredBytes) -> Command<Int> {
        CommandBuilder("SCARD", key).returningInt
    }

    /// Removes and returns up to `count` random members.
    public static func spop<T: Decodable & Sendable>(
        _ key: some StoredBytes, count: Int = 1, as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("SPOP", key).integers(count).returningArray(type)
    }

    /// Returns up to `count` random members. A negative count allows repeats.
    public static func srandmember<T: Decodable & Sendable>(
        _ key: some StoredBytes, count: Int = 1, as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("SRANDMEMBER", key).integers(count).returningArray(type)
    }

    /// Moves a member to another set, and returns whether the source contained it.
    public static func smove(
        _ key: some StoredBytes, to destination: some StoredBytes, member: some Encodable
    ) -> Command<Bool> {
        CommandBuilder("SMOVE", key).add(destination).value(member).returningBool
    }

    /// Returns the size of the intersection of sets. It stops counting at `limit`.
    public static func sintercard(keys: [any StoredBytes], limit: Int? = nil) -> Command<Int> {
        CommandBuilder("SINTERCARD").countedKeys(keys).option("LIMIT", limit).returningInt
    }

    /// Returns the intersection of sets.
    public static func sinter<T: Decodable & Sendable>(
        keys: [any StoredBytes], as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("SINTER").keys(keys).returningArray(type)
    }

    /// Stores the intersection of sets, and returns its size.
    public static func sinterstore(keys: [any StoredBytes], into destination: some StoredBytes)
        -> Command<Int>
    {
        CommandBuilder("SINTERSTORE", destination).keys(keys).returningInt
    }

    /// Returns the union of sets.
    public static func sunion<T: Decodable & Sendable>(
        keys: [any StoredBytes], as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("SUNION").keys(keys).returningArray(type)
    }

    /// Stores the union of sets, and returns its size.
    public static func sunionstore(keys: [any StoredBytes], into destination: some StoredBytes)
        -> Command<Int>
    {
        CommandBuilder("SUNIONSTORE", destination).keys(keys).returningInt
    }

    /// Returns the difference between the first and the other sets.
    public static func sdiff<T: Decodable & Sendable>(
        keys: [any StoredBytes], as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("SDIFF").keys(keys).returningArray(type)
    }

    /// Stores the difference between the first and the other sets, and returns its size.
    public static func sdiffstore(keys: [any StoredBytes], into destination: some StoredBytes)
        -> Command<Int>
    {
        CommandBuilder("SDIFFSTORE", destination).keys(keys).returningInt
    }
}
