// SPDX-License-Identifier: Apache-2.0

extension KV {
    /// Sets fields of a hash, and returns how many of them are new.
    public static func hset(_ key: some StoredBytes, fields: [String: any Encodable]) -> Command<
        Int
    > {
        CommandBuilder("HSET", key).fields(fields).returningInt
    }

    /// Sets fields whose names may be any bytes, and returns how many of them are new.
    public static func hset(_ key: some StoredBytes, pairs: [(any StoredBytes, any Encodable)])
        -> Command<Int>
    {
        CommandBuilder("HSET", key).pairs(pairs).returningInt
    }

    /// Sets a field unless it exists, and returns whether it did.
    public static func hsetnx(
        _ key: some StoredBytes, field: some StoredBytes, to value: some Encodable
    ) -> Command<Bool> {
        CommandBuilder("HSETNX", key).add(field).value(value).returningBool
    }

    /// Returns the value of a field, or nil if the field does not exist.
    public static func hget<T: Decodable & Sendable>(
        _ key: some StoredBytes, field: some StoredBytes, as type: T.Type = String.self
    ) -> Command<T?> {
        CommandBuilder("HGET", key).add(field).returningOptional(type)
    }

    /// Returns the values of several fields. A missing field gives nil.
    public static func hmget<T: Decodable & Sendable>(
        _ key: some StoredBytes, fields: [any StoredBytes], as type: T.Type = String.self
    ) -> Command<[T?]> {
        CommandBuilder("HMGET", key).add(all: fields).returningEach {
            try $0.asValueIfPresent(type)
        }
    }

    /// Returns all fields of a hash with their values. The field names must be UTF-8, and must differ as Swift strings.
    public static func hgetall<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) -> Command<[String: T]> {
        CommandBuilder("HGETALL", key).returning { reply in
            let pairs = try reply.asPairs().map {
                (try $0.asValue(String.self), try $1.asValue(type))
            }
            return try Dictionary(pairs) { _, _ in
                throw CodingFailure(
                    "two field names differ only in their Unicode form; use hgetall(_:fieldsAs:as:)"
                )
            }
        }
    }

    /// Returns all fields of a hash with their values, as pairs that keep each name exactly as it is stored.
    public static func hgetall<Field: Decodable & Sendable, T: Decodable & Sendable>(
        _ key: some StoredBytes, fieldsAs fieldType: Field.Type, as type: T.Type = String.self
    ) -> Command<[(field: Field, value: T)]> {
        CommandBuilder("HGETALL", key).returning { reply in
            try reply.asPairs().map { (try $0.asValue(fieldType), try $1.asValue(type)) }
        }
    }

    /// Deletes fields, and returns how many of them existed.
    public static func hdel(_ key: some StoredBytes, fields: [any StoredBytes]) -> Command<Int> {
        CommandBuilder("HDEL", key).add(all: fields).returningInt
    }

    /// Deletes fields, and returns their values. A missing field gives nil.
    public static func hgetdel<T: Decodable & Sendable>(
        _ key: some StoredBytes, fields: [any StoredBytes], as type: T.Type = String.self
    ) -> Command<[T?]> {
        CommandBuilder("HGETDEL", key).countedFields(fields).returningEach {
            try $0.asValueIfPresent(type)
        }
    }

    /// Returns whether a field exists.
    public static func hexists(_ key: some StoredBytes, field: some StoredBytes) -> Command<Bool> {
        CommandBuilder("HEXISTS", key).add(field).returningBool
    }

    /// Returns the number of fields in a hash.
    public static func hlen(_ key: some StoredBytes) -> Command<Int> {
        CommandBuilder("HLEN", key).returningInt
    }

    /// Returns the field names of a hash.
    public static func hkeys<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("HKEYS", key).returningArray(type)
    }

    /// Returns the values of a hash.
    public static func hvals<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("HVALS", key).returningArray(type)
    }

    /// Returns the length of a field's value in bytes; 0 if the field does not exist.
    public static func hstrlen(_ key: some StoredBytes, field: some StoredBytes) -> Command<Int> {
        CommandBuilder("HSTRLEN", key).add(field).returningInt
    }

    /// Adds to the integer in a field, and returns the new value. A missing field counts as 0.
    public static func hincrby(_ key: some StoredBytes, field: some StoredBytes, by amount: Int = 1)
        -> Command<Int>
    {
        CommandBuilder("HINCRBY", key).add(field).integers(amount).returningInt
    }

    /// Adds to the number in a field, and returns the new value. A missing field counts as 0.
    public static func hincrbyfloat(
        _ key: some StoredBytes, field: some StoredBytes, by amount: Double
    ) -> Command<Double> {
        CommandBuilder("HINCRBYFLOAT", key).add(field).doubles(amount).returningDouble
    }

    /// Returns up to `count` random field names. A negative count allows repeats.
    public static func hrandfield<T: Decodable & Sendable>(
        _ key: some StoredBytes, count: Int = 1, as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("HRANDFIELD", key).integers(count).returningArray(type)
    }

    /// Sets the TTL of fields, and returns for each whether it did. A TTL of zero deletes them.
    public static func hexpire(
        _ key: some StoredBytes, fields: [any StoredBytes], after time: Duration,
        _ condition: ExpireCondition? = nil
    ) -> Command<[Bool]> {
        CommandBuilder("HPEXPIRE", key).integers(time.wholeMilliseconds).condition(condition)
            .countedFields(fields).returningEach { try $0.asInt() > 0 }
    }

    /// Removes the TTL of fields, and returns for each whether it had one.
    public static func hpersist(_ key: some StoredBytes, fields: [any StoredBytes]) -> Command<
        [Bool]
    > {
        CommandBuilder("HPERSIST", key).countedFields(fields).returningEach { try $0.asInt() > 0 }
    }

    /// Returns the TTL of each field.
    public static func httl(_ key: some StoredBytes, fields: [any StoredBytes]) -> Command<
        [TimeToLive]
    > {
        CommandBuilder("HPTTL", key).countedFields(fields).returningEach { try $0.asTimeToLive() }
    }
}

extension CommandBuilder {
    fileprivate func countedFields(_ fields: [any StoredBytes]) -> Self {
        option("FIELDS", fields.count).add(all: fields)
    }
}
