// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/BloomCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Creates an empty Bloom filter, and fails if the key exists.
    ///
    /// A full filter gets another layer with `expansion` times the capacity. With an expansion of 0, it refuses further items.
    /// - Throws: ``ClientError``.
    public func bfReserve(
        _ key: some StoredBytes, errorRate: Double, capacity: Int, expansion: Int? = nil
    ) async throws(ClientError) {
        try await execute(
            KV.bfReserve(key, errorRate: errorRate, capacity: capacity, expansion: expansion))
    }

    /// Adds an item to a Bloom filter, and returns whether it is certainly new.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func bfAdd(_ key: some StoredBytes, item: some Encodable & Sendable)
        async throws(ClientError) -> Bool
    {
        try await execute(KV.bfAdd(key, item: item))
    }

    /// Adds items to a Bloom filter, and returns for each whether it is certainly new.
    ///
    /// If the filter fills up and cannot grow, the items that were not added have no result.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func bfMadd(_ key: some StoredBytes, items: [any Encodable & Sendable])
        async throws(ClientError) -> [Bool]
    {
        try await execute(KV.bfMadd(key, items: items))
    }

    /// Returns false if an item has certainly not been added to a Bloom filter.
    /// - Throws: ``ClientError``.
    public func bfExists(_ key: some StoredBytes, item: some Encodable & Sendable)
        async throws(ClientError) -> Bool
    {
        try await execute(KV.bfExists(key, item: item))
    }

    /// Returns for each item whether it may have been added to a Bloom filter.
    /// - Throws: ``ClientError``.
    public func bfMexists(_ key: some StoredBytes, items: [any Encodable & Sendable])
        async throws(ClientError) -> [Bool]
    {
        try await execute(KV.bfMexists(key, items: items))
    }

    /// Returns the number of items that were new when they were added to a Bloom filter.
    /// - Throws: ``ClientError``.
    public func bfCard(_ key: some StoredBytes) async throws(ClientError) -> Int {
        try await execute(KV.bfCard(key))
    }
}
