// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/StreamCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Adds an entry, and returns its ID. Without `id`, the server chooses the ID.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func xadd(
        _ key: some StoredBytes, fields: [String: any Encodable & Sendable], id: KV.StreamID? = nil,
        trim: KV.StreamTrim? = nil
    ) async throws(ClientError) -> KV.StreamID {
        try await execute(KV.xadd(key, fields: fields, id: id, trim: trim))
    }

    /// Adds an entry whose fields keep their order and may have any bytes as names, and returns its ID.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func xadd(
        _ key: some StoredBytes, pairs: [(any StoredBytes, any Encodable & Sendable)],
        id: KV.StreamID? = nil, trim: KV.StreamTrim? = nil
    ) async throws(ClientError) -> KV.StreamID {
        try await execute(KV.xadd(key, pairs: pairs, id: id, trim: trim))
    }

    /// Returns the number of entries in a stream.
    /// - Throws: ``ClientError``.
    public func xlen(_ key: some StoredBytes) async throws(ClientError) -> Int {
        try await execute(KV.xlen(key))
    }

    /// Returns up to `count` entries in a range of IDs, oldest first.
    /// - Throws: ``ClientError``.
    public func xrange(
        _ key: some StoredBytes, min: KV.Bound<KV.StreamID> = .unbounded,
        max: KV.Bound<KV.StreamID> = .unbounded, count: Int? = nil
    ) async throws(ClientError) -> [KV.StreamEntry] {
        try await execute(KV.xrange(key, min: min, max: max, count: count))
    }

    /// Returns up to `count` entries in a range of IDs, newest first.
    /// - Throws: ``ClientError``.
    public func xrevrange(
        _ key: some StoredBytes, min: KV.Bound<KV.StreamID> = .unbounded,
        max: KV.Bound<KV.StreamID> = .unbounded, count: Int? = nil
    ) async throws(ClientError) -> [KV.StreamEntry] {
        try await execute(KV.xrevrange(key, min: min, max: max, count: count))
    }

    /// Deletes entries, and returns how many of them existed.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func xdel(_ key: some StoredBytes, ids: [KV.StreamID]) async throws(ClientError) -> Int {
        try await execute(KV.xdel(key, ids: ids))
    }

    /// Deletes the oldest entries, and returns their number.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func xtrim(_ key: some StoredBytes, to trim: KV.StreamTrim) async throws(ClientError)
        -> Int
    {
        try await execute(KV.xtrim(key, to: trim))
    }

    /// Reads up to `count` entries from each stream, starting at its position.
    ///
    /// With `block`, it waits that long for an entry, and returns no entries if none arrives.
    /// - Throws: ``ClientError``.
    public func xread(
        streams: [String: KV.StreamPosition], count: Int? = nil, block: Duration? = nil
    ) async throws(ClientError) -> [KV.StreamEntry] {
        try await execute(KV.xread(streams: streams, count: count, block: block))
    }

    /// Creates a consumer group, and the stream if necessary. An existing group is a `BUSYGROUP` error.
    /// - Throws: ``ClientError``.
    public func xgroupCreate(
        _ key: some StoredBytes, group: String, at position: KV.StreamPosition = .end
    ) async throws(ClientError) {
        try await execute(KV.xgroupCreate(key, group: group, at: position))
    }

    /// Sets the position from which a group delivers new entries.
    /// - Throws: ``ClientError``.
    public func xgroupSetID(_ key: some StoredBytes, group: String, to position: KV.StreamPosition)
        async throws(ClientError)
    {
        try await execute(KV.xgroupSetID(key, group: group, to: position))
    }

    /// Deletes a consumer group, and returns whether it existed.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func xgroupDestroy(_ key: some StoredBytes, group: String) async throws(ClientError)
        -> Bool
    {
        try await execute(KV.xgroupDestroy(key, group: group))
    }

    /// Adds a consumer to a group, and returns whether it is new.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func xgroupCreateConsumer(_ key: some StoredBytes, group: String, consumer: String)
        async throws(ClientError) -> Bool
    {
        try await execute(KV.xgroupCreateConsumer(key, group: group, consumer: consumer))
    }

    /// Deletes a consumer, and returns how many pending entries it had.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func xgroupDelConsumer(_ key: some StoredBytes, group: String, consumer: String)
        async throws(ClientError) -> Int
    {
        try await execute(KV.xgroupDelConsumer(key, group: group, consumer: consumer))
    }

    /// Reads up to `count` new entries from each stream as a consumer of a group.
    ///
    /// With `pendingAfter`, it reads the consumer's unacknowledged entries after that ID instead.
    /// With `block`, it waits that long for an entry, and returns no entries if none arrives.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func xreadgroup(
        keys: [any StoredBytes], group: String, consumer: String, pendingAfter: KV.StreamID? = nil,
        count: Int? = nil, block: Duration? = nil
    ) async throws(ClientError) -> [KV.StreamEntry] {
        try await execute(
            KV.xreadgroup(
                keys: keys, group: group, consumer: consumer, pendingAfter: pendingAfter,
                count: count, block: block))
    }

    /// Acknowledges entries, and returns how many of them were pending.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func xack(_ key: some StoredBytes, group: String, ids: [KV.StreamID])
        async throws(ClientError) -> Int
    {
        try await execute(KV.xack(key, group: group, ids: ids))
    }

    /// Returns up to `count` pending entries of a group or of one consumer, oldest first.
    /// - Throws: ``ClientError``.
    public func xpending(
        _ key: some StoredBytes, group: String, consumer: String? = nil,
        minimumIdle: Duration? = nil, after: KV.StreamID? = nil, count: Int = 100
    ) async throws(ClientError) -> [KV.PendingEntry] {
        try await execute(
            KV.xpending(
                key, group: group, consumer: consumer, minimumIdle: minimumIdle, after: after,
                count: count))
    }

    /// Transfers the given pending entries to a consumer if they are idle, and returns them.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func xclaim(
        _ key: some StoredBytes, group: String, consumer: String, minimumIdle: Duration,
        ids: [KV.StreamID]
    ) async throws(ClientError) -> [KV.StreamEntry] {
        try await execute(
            KV.xclaim(key, group: group, consumer: consumer, minimumIdle: minimumIdle, ids: ids))
    }

    /// Transfers up to `count` idle pending entries to a consumer, and returns them.
    ///
    /// Pass `next` as `start` to continue. It is nil when all pending entries have been examined.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func xautoclaim(
        _ key: some StoredBytes, group: String, consumer: String, minimumIdle: Duration,
        start: KV.StreamID = .zero, count: Int? = nil
    ) async throws(ClientError) -> (entries: [KV.StreamEntry], next: KV.StreamID?) {
        try await execute(
            KV.xautoclaim(
                key, group: group, consumer: consumer, minimumIdle: minimumIdle, start: start,
                count: count))
    }

    /// Returns the consumer groups of a stream.
    /// - Throws: ``ClientError``.
    public func xinfoGroups(_ key: some StoredBytes) async throws(ClientError) -> [KV.ConsumerGroup]
    {
        try await execute(KV.xinfoGroups(key))
    }
}
