// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KV {
    /// Returns the value of a key, or nil if the key does not exist. Without `as`, it returns bytes.
    public static func get<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = [UInt8].self
    ) -> Command<T?> {
        CommandBuilder("GET", key).returningOptional(type)
    }

    /// Sets a key, and returns whether it did: false means that the condition did not hold.
    public static func set(
        _ key: some StoredBytes, to value: some Encodable, expires: Expiry = .never,
        _ condition: SetCondition = .always
    ) -> Command<Bool> {
        CommandBuilder("SET", key).value(value).expiry(expires).condition(condition).returning {
            $0 != .null
        }
    }

    /// Sets a key only if it has the expected value, and returns whether it did.
    public static func setifeq(
        _ key: some StoredBytes, to value: some Encodable, expected: some Encodable,
        expires: Expiry = .never
    ) -> Command<Bool> {
        CommandBuilder("SET", key).value(value).add("IFEQ").value(expected).expiry(expires)
            .returning { $0 != .null }
    }

    /// Deletes a key only if it has the given value, and returns whether it did.
    public static func delifeq(_ key: some StoredBytes, value: some Encodable) -> Command<Bool> {
        CommandBuilder("DELIFEQ", key).value(value).returningBool
    }

    /// Sets a key, and returns its previous value.
    public static func getset<T: Decodable & Sendable>(
        _ key: some StoredBytes, to value: some Encodable, expires: Expiry = .never,
        as type: T.Type = String.self
    ) -> Command<T?> {
        CommandBuilder("SET", key).value(value).expiry(expires).add("GET").returningOptional(type)
    }

    /// Deletes a key, and returns its value.
    public static func getdel<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) -> Command<T?> {
        CommandBuilder("GETDEL", key).returningOptional(type)
    }

    /// Returns the value of a key, and changes its TTL.
    public static func getex<T: Decodable & Sendable>(
        _ key: some StoredBytes, expires: Expiry, as type: T.Type = String.self
    ) -> Command<T?> {
        CommandBuilder("GETEX", key).expiry(expires == .unchanged ? .never : expires).flag(
            "PERSIST", if: expires == .never
        ).returningOptional(type)
    }

    /// Returns the values of several keys, read atomically. A missing key gives nil.
    public static func mget<T: Decodable & Sendable>(
        keys: [any StoredBytes], as type: T.Type = String.self
    ) -> Command<[T?]> {
        CommandBuilder("MGET").keys(keys).returningEach { try $0.asValueIfPresent(type) }
    }

    /// Sets several keys atomically.
    public static func mset(_ values: [String: any Encodable]) -> Command<Void> {
        CommandBuilder("MSET").fields(values, namesAreKeys: true).returningVoid
    }

    /// Sets several keys only if none of them exists, and returns whether it did.
    public static func msetnx(_ values: [String: any Encodable]) -> Command<Bool> {
        CommandBuilder("MSETNX").fields(values, namesAreKeys: true).returningBool
    }

    /// Adds to the integer in a key, and returns the new value. A missing key counts as 0.
    public static func incr(_ key: some StoredBytes, by amount: Int = 1) -> Command<Int> {
        CommandBuilder("INCRBY", key).integers(amount).returningInt
    }

    /// Subtracts from the integer in a key, and returns the new value. A missing key counts as 0.
    public static func decr(_ key: some StoredBytes, by amount: Int = 1) -> Command<Int> {
        CommandBuilder("DECRBY", key).integers(amount).returningInt
    }

    /// Adds to the number in a key, and returns the new value. A missing key counts as 0.
    public static func incrbyfloat(_ key: some StoredBytes, by amount: Double) -> Command<Double> {
        CommandBuilder("INCRBYFLOAT", key).doubles(amount).returningDouble
    }

    /// Appends bytes to the value of a key, and returns the new length in bytes.
    public static func append(_ value: some StoredBytes, to key: some StoredBytes) -> Command<Int> {
        CommandBuilder("APPEND", key).add(value).returningInt
    }

    /// Returns the length of a key's value in bytes; 0 if the key does not exist.
    public static func strlen(_ key: some StoredBytes) -> Command<Int> {
        CommandBuilder("STRLEN", key).returningInt
    }

    /// Returns the bytes from offset `start` through `end`. Negative offsets count from the end.
    public static func getrange<T: Decodable & Sendable>(
        _ key: some StoredBytes, start: Int, end: Int, as type: T.Type = String.self
    ) -> Command<T> {
        CommandBuilder("GETRANGE", key).integers(start, end).returning { try $0.asValue(type) }
    }

    /// Overwrites bytes from an offset on, and returns the new length in bytes.
    public static func setrange(_ key: some StoredBytes, offset: Int, to value: some StoredBytes)
        -> Command<Int>
    {
        CommandBuilder("SETRANGE", key).integers(offset).add(value).returningInt
    }
}
