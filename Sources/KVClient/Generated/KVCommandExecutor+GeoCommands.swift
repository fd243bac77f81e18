// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/GeoCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Adds members to a geospatial index or moves them, and returns how many are new.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func geoadd(
        _ key: some StoredBytes, members: [(member: some Encodable & Sendable, at: KV.Coordinate)],
        _ condition: SetCondition = .always
    ) async throws(ClientError) -> Int {
        try await execute(KV.geoadd(key, members: members, condition))
    }

    /// Returns the positions of members. A missing member gives nil.
    /// - Throws: ``ClientError``.
    public func geopos(_ key: some StoredBytes, members: [any Encodable & Sendable])
        async throws(ClientError) -> [KV.Coordinate?]
    {
        try await execute(KV.geopos(key, members: members))
    }

    /// Returns the distance between two members in meters, or nil if one is missing.
    /// - Throws: ``ClientError``.
    public func geodist(
        _ key: some StoredBytes, from first: some Encodable & Sendable,
        to second: some Encodable & Sendable
    ) async throws(ClientError) -> Double? {
        try await execute(KV.geodist(key, from: first, to: second))
    }

    /// Returns the geohashes of members. A missing member gives nil.
    /// - Throws: ``ClientError``.
    public func geohash(_ key: some StoredBytes, members: [any Encodable & Sendable])
        async throws(ClientError) -> [String?]
    {
        try await execute(KV.geohash(key, members: members))
    }

    /// Returns up to `count` members in an area, nearest to its center first.
    /// - Throws: ``ClientError``.
    public func geosearch<T: Decodable & Sendable>(
        _ key: some StoredBytes, around center: KV.GeoCenter, within area: KV.GeoArea,
        count: Int? = nil, as type: T.Type = String.self
    ) async throws(ClientError) -> [KV.GeoMatch<T>] {
        try await execute(KV.geosearch(key, around: center, within: area, count: count, as: type))
    }

    /// Stores the `count` nearest members in an area as a geospatial index, and returns its size.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func geosearchstore(
        _ key: some StoredBytes, into destination: some StoredBytes, around center: KV.GeoCenter,
        within area: KV.GeoArea, count: Int? = nil
    ) async throws(ClientError) -> Int {
        try await execute(
            KV.geosearchstore(key, into: destination, around: center, within: area, count: count))
    }
}
