// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/SearchCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Creates an index over the hashes or the JSON documents whose keys have a prefix.
    ///
    /// The schema has the words that follow `SCHEMA` in `FT.CREATE`, such as `["price", "NUMERIC", "color", "TAG"]`.
    /// - Throws: ``ClientError``.
    public func createIndex(_ name: String, prefix: String, onJSON: Bool = false, schema: [String])
        async throws(ClientError)
    {
        try await execute(KV.createIndex(name, prefix: prefix, onJSON: onJSON, schema: schema))
    }

    /// Deletes an index, and keeps its keys.
    /// - Throws: ``ClientError``.
    public func dropIndex(_ name: String) async throws(ClientError) {
        try await execute(KV.dropIndex(name))
    }

    /// Finds the keys of an index that match a query in dialect 2.
    ///
    /// Pass users' text and vectors as parameters, which the query names as `$name`. Without `fields`, whole documents are returned.
    /// - Throws: ``ClientError``.
    public func search(
        _ index: String, query: String, parameters: [String: [UInt8]] = [:], fields: [String] = [],
        sortBy: String? = nil, descending: Bool = false, offset: Int = 0, count: Int = 10
    ) async throws(ClientError) -> KV.SearchResults {
        try await execute(
            KV.search(
                index, query: query, parameters: parameters, fields: fields, sortBy: sortBy,
                descending: descending, offset: offset, count: count))
    }
}
