// SPDX-License-Identifier: Apache-2.0

extension KV {
    /// Adds an entry, and returns its ID. Without `id`, the server chooses the ID.
    public static func xadd(
        _ key: some StoredBytes, fields: [String: any Encodable], id: StreamID? = nil,
        trim: StreamTrim? = nil
    ) -> Command<StreamID> {
        CommandBuilder("XADD", key).add(all: trim?.words ?? []).add(id?.description ?? "*").fields(
            fields
        ).returning { try $0.asStreamID() }
    }

    /// Adds an entry whose fields keep their order and may have any bytes as names, and returns its ID.
    public static func xadd(
        _ key: some StoredBytes, pairs: [(any StoredBytes, any Encodable)], id: StreamID? = nil,
        trim: StreamTrim? = nil
    ) -> Command<StreamID> {
        CommandBuilder("XADD", key).add(all: trim?.words ?? []).add(id?.description ?? "*")
            .pairs(pairs).returning { try $0.asStreamID() }
    }

    /// Returns the number of entries in a stream.
    public static func xlen(_ key: some StoredBytes) -> Command<Int> {
        CommandBuilder("XLEN", key).returningInt
    }

    /// Returns up to `count` entries in a range of IDs, oldest first.
    public static func xrange(
        _ key: some StoredBytes, min: Bound<StreamID> = .unbounded,
        max: Bound<StreamID> = .unbounded, count: Int? = nil
    ) -> Command<[StreamEntry]> {
        CommandBuilder("XRANGE", key).add(min.text(unbounded: "-"), max.text(unbounded: "+"))
            .option("COUNT", count).returningEntries(of: key.storedBytes)
    }

    /// Returns up to `count` entries in a range of IDs, newest first.
    public static func xrevrange(
        _ key: some StoredBytes, min: Bound<StreamID> = .unbounded,
        max: Bound<StreamID> = .unbounded, count: Int? = nil
    ) -> Command<[StreamEntry]> {
        CommandBuilder("XREVRANGE", key).add(max.text(unbounded: "+"), min.text(unbounded: "-"))
            .option("COUNT", count).returningEntries(of: key.storedBytes)
    }

    /// Deletes entries, and returns how many of them existed.
    public static func xdel(_ key: some StoredBytes, ids: [StreamID]) -> Command<Int> {
        CommandBuilder("XDEL", key).ids(ids).returningInt
    }

    /// Deletes the oldest entries, and returns their number.
    public static func xtrim(_ key: some StoredBytes, to trim: StreamTrim) -> Command<Int> {
        CommandBuilder("XTRIM", key).add(all: trim.words).returningInt
    }

    /// Reads up to `count` entries from each stream, starting at its position.
    ///
    /// With `block`, it waits that long for an entry, and returns no entries if none arrives.
    public static func xread(
        streams: [String: StreamPosition], count: Int? = nil, block: Duration? = nil
    ) -> Command<[StreamEntry]> {
        let sorted = streams.sorted { $0.key < $1.key }
        return CommandBuilder("XREAD").reading(count, block).keys(sorted.map(\.key)).add(
            all: sorted.map(\.value.text)
        ).returning { try $0.asEntriesOfStreams() }
    }

    /// Creates a consumer group, and the stream if necessary. An existing group is a `BUSYGROUP` error.
    public static func xgroupCreate(
        _ key: some StoredBytes, group: String, at position: StreamPosition = .end
    ) -> Command<Void> {
        CommandBuilder("XGROUP").add("CREATE").keys([key]).add(group, position.text, "MKSTREAM")
            .returningVoid
    }

    /// Sets the position from which a group delivers new entries.
    public static func xgroupSetID(
        _ key: some StoredBytes, group: String, to position: StreamPosition
    ) -> Command<Void> {
        CommandBuilder("XGROUP").add("SETID").keys([key]).add(group, position.text).returningVoid
    }

    /// Deletes a consumer group, and returns whether it existed.
    public static func xgroupDestroy(_ key: some StoredBytes, group: String) -> Command<Bool> {
        CommandBuilder("XGROUP").add("DESTROY").keys([key]).add(group).returningBool
    }

    /// Adds a consumer to a group, and returns whether it is new.
    public static func xgroupCreateConsumer(
        _ key: some StoredBytes, group: String, consumer: String
    ) -> Command<Bool> {
        CommandBuilder("XGROUP").add("CREATECONSUMER").keys([key]).add(group, consumer)
            .returningBool
    }

    /// Deletes a consumer, and returns how many pending entries it had.
    public static func xgroupDelConsumer(_ key: some StoredBytes, group: String, consumer: String)
        -> Command<Int>
    {
        CommandBuilder("XGROUP").add("DELCONSUMER").keys([key]).add(group, consumer).returningInt
    }

    /// Reads up to `count` new entries from each stream as a consumer of a group.
    ///
    /// With `pendingAfter`, it reads the consumer's unacknowledged entries after that ID instead.
    /// With `block`, it waits that long for an entry, and returns no entries if none arrives.
    public static func xreadgroup(
        keys: [any StoredBytes], group: String, consumer: String, pendingAfter: StreamID? = nil,
        count: Int? = nil, block: Duration? = nil
    ) -> Command<[StreamEntry]> {
        CommandBuilder("XREADGROUP").add("GROUP", group, consumer).reading(count, block).keys(keys)
            .add(all: keys.map { _ in pendingAfter?.description ?? ">" }).returning {
                try $0.asEntriesOfStreams()
            }
    }

    /// Acknowledges entries, and returns how many of them were pending.
    public static func xack(_ key: some StoredBytes, group: String, ids: [StreamID]) -> Command<Int>
    {
        CommandBuilder("XACK", key).add(group).ids(ids).returningInt
    }

    /// Returns up to `count` pending entries of a group or of one consumer, oldest first.
    public static func xpending(
        _ key: some StoredBytes, group: String, consumer: String? = nil,
        minimumIdle: Duration? = nil, after: StreamID? = nil, count: Int = 100
    ) -> Command<[PendingEntry]> {
        CommandBuilder("XPENDING", key).add(group).option("IDLE", minimumIdle?.wholeMilliseconds)
            .add(after.map { "(\($0)" } ?? "-", "+").integers(count).add(
                all: consumer.map { [$0] } ?? []
            ).returningEach { try $0.asPendingEntry() }
    }

    /// Transfers the given pending entries to a consumer if they are idle, and returns them.
    public static func xclaim(
        _ key: some StoredBytes, group: String, consumer: String, minimumIdle: Duration,
        ids: [StreamID]
    ) -> Command<[StreamEntry]> {
        CommandBuilder("XCLAIM", key).add(group, consumer).integers(minimumIdle.wholeMilliseconds)
            .ids(ids).returningEntries(of: key.storedBytes)
    }

    /// Transfers up to `count` idle pending entries to a consumer, and returns them.
    ///
    /// Pass `next` as `start` to continue. It is nil when all pending entries have been examined.
    public static func xautoclaim(
        _ key: some StoredBytes, group: String, consumer: String, minimumIdle: Duration,
        start: StreamID = .zero, count: Int? = nil
    ) -> Command<(entries: [StreamEntry], next: StreamID?)> {
        CommandBuilder("XAUTOCLAIM", key).add(group, consumer).integers(
            minimumIdle.wholeMilliseconds
        ).ids([start]).option("COUNT", count).returning { [stream = key.storedBytes] reply in
            let parts = try reply.asArray(minimumCount: 2)
            let next = try parts[0].asStreamID()
            return (try parts[1].asEntries(of: stream), next == .zero ? nil : next)
        }
    }

    /// Returns the consumer groups of a stream.
    public static func xinfoGroups(_ key: some StoredBytes) -> Command<[ConsumerGroup]> {
        CommandBuilder("XINFO").add("GROUPS").keys([key]).returningEach { try $0.asConsumerGroup() }
    }
}

extension CommandBuilder {
    fileprivate func ids(_ ids: [KV.StreamID]) -> Self { add(all: ids.map(\.description)) }

    /// Adds the arguments that come before the keys of a read. `BLOCK 0` would wait indefinitely.
    fileprivate func reading(_ count: Int?, _ block: Duration?) -> Self {
        option("COUNT", count).option("BLOCK", block.map { max(1, $0.milliseconds) }).add("STREAMS")
    }

    fileprivate func returningEntries(of stream: [UInt8]) -> KV.Command<[KV.StreamEntry]> {
        returning { try $0.asEntries(of: stream) }
    }
}
