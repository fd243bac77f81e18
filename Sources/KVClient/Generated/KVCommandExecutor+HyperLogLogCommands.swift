// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/HyperLogLogCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Adds elements to a HyperLogLog, and returns whether its estimate may have changed.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func pfadd(_ key: some StoredBytes, elements: [any Encodable & Sendable])
        async throws(ClientError) -> Bool
    {
        try await execute(KV.pfadd(key, elements: elements))
    }

    /// Estimates the number of distinct elements in the union of HyperLogLogs.
    /// - Throws: ``ClientError``.
    public func pfcount(keys: [any StoredBytes]) async throws(ClientError) -> Int {
        try await execute(KV.pfcount(keys: keys))
    }

    /// Adds the elements of HyperLogLogs to `destination`.
    /// - Throws: ``ClientError``.
    public func pfmerge(keys: [any StoredBytes], into destination: some StoredBytes)
        async throws(ClientError)
    {
        try await execute(KV.pfmerge(keys: keys, into: destination))
    }
}
