// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/JSONCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Sets a JSON document, or the values that a JSONPath selects in it, and returns whether it did.
    ///
    /// False means that the condition did not hold, or that the object for a new member does not exist.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func jsonSet(
        _ key: some StoredBytes, path: String = "$", to value: some Encodable & Sendable,
        _ condition: SetCondition = .always
    ) async throws(ClientError) -> Bool {
        try await execute(KV.jsonSet(key, path: path, to: value, condition))
    }

    /// Applies a JSON merge patch to a document, or to the values that a JSONPath selects, and returns whether it did.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func jsonMerge(
        _ key: some StoredBytes, path: String = "$", patch: some Encodable & Sendable
    ) async throws(ClientError) -> Bool {
        try await execute(KV.jsonMerge(key, path: path, patch: patch))
    }

    /// Returns a JSON document, or nil if the key does not exist.
    /// - Throws: ``ClientError``.
    public func jsonGet<T: Decodable & Sendable>(_ key: some StoredBytes, as type: T.Type)
        async throws(ClientError) -> T?
    {
        try await execute(KV.jsonGet(key, as: type))
    }

    /// Returns the values that a JSONPath selects in a document. A missing key has none.
    /// - Throws: ``ClientError``.
    public func jsonSelect<T: Decodable & Sendable>(
        _ key: some StoredBytes, path: String, as type: T.Type
    ) async throws(ClientError) -> [T] {
        try await execute(KV.jsonSelect(key, path: path, as: type))
    }

    /// Deletes the values that a JSONPath selects in a document, and returns their number.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func jsonDel(_ key: some StoredBytes, path: String) async throws(ClientError) -> Int {
        try await execute(KV.jsonDel(key, path: path))
    }
}
