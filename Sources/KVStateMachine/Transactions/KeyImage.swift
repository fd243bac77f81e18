// SPDX-License-Identifier: Apache-2.0

import Raft

/// A copy of a key that a participant sends to the transaction's home group.
struct KeyImage {
    let key: DatabaseKey
    /// The key as in a snapshot. It is empty if the key does not exist, or has a stand-in.
    var bytes: [UInt8] = []
    var standIn: StandIn?
    var isWatched: Bool = false
    var outline: KeyOutline?

    var byteCount: Int { key.name.count + bytes.count + (outline?.byteCount ?? 0) }

    /// The command that creates the stand-in, if the key has one.
    var standInCreation: KVCommand? {
        outline.flatMap { $0.kind.creation(as: key.name, sample: $0.sample) }
            ?? standIn?.creation(as: key.name)
    }

    static func bytes(of entry: Entry?) -> [UInt8] {
        var writer: ByteWriter = ByteWriter()
        if let entry { entry.write(0..<entry.contentBytes, to: &writer) }
        return writer.bytes
    }

    /// Adds a key that ``bytes(of:)`` has encoded to the keyspace of the ``Workspace``.
    /// - Returns: False if the bytes are not those of that key.
    static func restore(_ bytes: [UInt8], as key: DatabaseKey, in store: inout KVStore) -> Bool {
        guard !bytes.isEmpty else { return true }
        var (head, reader): (ByteReader, ByteReader) = (ByteReader(bytes), ByteReader(bytes))
        guard let name = try? KeyHead(from: &head).key, bytes[name] == key.name[...] else {
            return false
        }
        return store.databases.change(Databases.workspace + key.database) { keyspace in
            keyspace.withStorage { (try? SnapshotCodec.stageKey(from: &reader, into: &$0)) != nil }
        }
    }

    /// Converts the times of a key in the keyspace of the ``Workspace`` to another group's clock.
    static func shiftTimes(of key: DatabaseKey, by milliseconds: Int64, in store: inout KVStore) {
        guard milliseconds != 0 else { return }
        store.databases.change(Databases.workspace + key.database) {
            KeyTimeShift.run(key.name, by: milliseconds, in: &$0)
        }
    }
}

/// A key that the home group has changed, and sends back to the participant that owns it.
struct KeyResult {
    /// A change as watchers and keyspace notifications report it.
    struct Event {
        let kind: Change.Kind
        let cause: Change.Cause
        let value: [UInt8]?
        var deadline: Int64?

        var byteCount: Int { 16 + (value?.count ?? 0) }
    }

    let key: DatabaseKey
    /// The key, encoded as in a ``KeyImage``.
    var bytes: [UInt8] = []
    let events: [Event]

    var byteCount: Int { events.reduce(key.name.count + bytes.count) { $0 + $1.byteCount } }

    /// Moves the key from the keyspace of the ``Workspace`` into its database, or deletes it there.
    ///
    /// The result for a whole database only reports that it has been flushed or swapped.
    func install(in store: inout KVStore) {
        let database: UInt8 = key.database
        guard !key.isWhole else { return store.news.note(.replaced, in: database) }
        key.name.withView { name in
            let key: Key = Key(name)
            let taken: (entry: Entry, deadline: Int64?)? = store.databases.change(
                Databases.workspace + database
            ) { keyspace in
                keyspace.withStorage { $0[key.hash].find(key) }.map { keyspace.take(key, at: $0) }
            }
            store.databases.change(database) { keyspace in
                if let old = keyspace.withStorage({ $0[key.hash].find(key) }) {
                    keyspace.remove(key, at: old)
                }
                keyspace.noteAccess(key)
                if let taken { keyspace.adopt(taken.entry, as: key, deadline: taken.deadline) }
            }
            for event in events { store.news.note(event, of: name, in: database) }
        }
    }
}

extension KeyResult {
    /// Encodes a copy of the ``Workspace`` for the clock of its group. That changes the copy's times.
    init(exporting copy: WorkspaceKey, shiftedBy milliseconds: Int64, from store: inout KVStore) {
        key = copy.key
        events = copy.events.map { event in
            var event: Event = event
            event.deadline = event.deadline?.shifted(by: milliseconds)
            return event
        }
        guard !copy.key.isWhole else { return }
        KeyImage.shiftTimes(of: copy.key, by: milliseconds, in: &store)
        bytes = store.databases.read(Databases.workspace + copy.key.database) { keyspace in
            copy.key.name.withView { KeyImage.bytes(of: keyspace.storedEntry(Key($0))) }
        }
    }
}

extension KeyImage: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(
            key: reader.key(), bytes: reader.readCounted(), standIn: reader.field())
        let flags: (first: Bool, second: Bool) = try reader.flags()
        isWatched = flags.first
        if flags.second { outline = try KeyOutline(from: &reader) }
    }

    func write(to writer: inout ByteWriter) {
        key.write(to: &writer)
        writer.write(counted: bytes)
        writer.write(fields: standIn)
        writer.write(flags: isWatched, outline != nil)
        outline?.write(to: &writer)
    }
}

extension KeyResult: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(key: reader.key(), bytes: reader.readCounted(), events: reader.field())
    }

    func write(to writer: inout ByteWriter) {
        key.write(to: &writer)
        writer.write(counted: bytes)
        writer.write(fields: events)
    }
}

extension KeyResult.Event: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        guard let kind = Change.Kind(rawValue: try reader.read()),
            kind.isOfKey || kind == .unchanged,
            let cause = Change.Cause(logged: try reader.read())
        else { throw DecodingFailure("a change of a key", at: reader.position) }
        try self.init(kind: kind, cause: cause, value: reader.field(), deadline: reader.field())
    }

    func write(to writer: inout ByteWriter) {
        writer.write(fields: kind.rawValue, cause.logged, value, deadline)
    }
}
