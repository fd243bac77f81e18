// SPDX-License-Identifier: Apache-2.0

import Raft

/// A key on its way from a participant to the home.
struct KeyImage {
    let key: [UInt8]
    /// The key as in a snapshot. It is empty if the key does not exist, or has a stand-in.
    var bytes: [UInt8] = []
    var standIn: StandIn?
    var isWatched: Bool = false

    var byteCount: Int { key.count + bytes.count }

    static func bytes(of entry: Entry?) -> [UInt8] {
        var writer: ByteWriter = ByteWriter()
        if let entry { entry.write(0..<entry.contentBytes, to: &writer) }
        return writer.bytes
    }

    /// Adds a key that ``bytes(of:)`` has encoded to the keyspace of the ``Workspace``.
    /// - Returns: False if the bytes are not those of that key.
    static func restore(_ bytes: [UInt8], as key: [UInt8], in store: inout KVStore) -> Bool {
        guard !bytes.isEmpty else { return true }
        var (head, reader): (ByteReader, ByteReader) = (ByteReader(bytes), ByteReader(bytes))
        guard let name = try? KeyHead(from: &head).key, bytes[name] == key[...] else {
            return false
        }
        return store.databases.change(Databases.workspace) { keyspace in
            keyspace.withStorage { (try? SnapshotCodec.stageKey(from: &reader, into: &$0)) != nil }
        }
    }
}

/// A key that the home has changed, on its way back to its group.
struct KeyResult {
    /// A change as watchers and keyspace notifications report it.
    struct Event {
        let kind: Change.Kind
        let cause: Change.Cause
        let value: [UInt8]?
        let deadline: Int64?

        var byteCount: Int { 16 + (value?.count ?? 0) }
    }

    let key: [UInt8]
    /// As in a ``KeyImage``.
    var bytes: [UInt8] = []
    let events: [Event]

    var byteCount: Int { events.reduce(key.count + bytes.count) { $0 + $1.byteCount } }

    /// Moves the key from the keyspace of the ``Workspace`` into database 0, or deletes it there.
    func install(in store: inout KVStore) {
        key.withView { name in
            let key: Key = Key(name)
            let taken: (entry: Entry, deadline: Int64?)? = store.databases.change(
                Databases.workspace
            ) { keyspace in
                keyspace.withStorage { $0[key.hash].find(key) }.map { keyspace.take(key, at: $0) }
            }
            if let old = store.databases.first.withStorage({ $0[key.hash].find(key) }) {
                store.databases.first.remove(key, at: old)
            }
            if let taken {
                store.databases.first.adopt(taken.entry, as: key, deadline: taken.deadline)
            }
            for event in events { store.news.note(event, of: name) }
        }
    }
}

extension KeyImage: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(
            key: reader.key(), bytes: reader.readCounted(), standIn: reader.field(),
            isWatched: reader.field())
    }

    func write(to writer: inout ByteWriter) {
        writer.write(counted: key)
        writer.write(counted: bytes)
        writer.write(fields: standIn, isWatched)
    }
}

extension KeyResult: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(key: reader.key(), bytes: reader.readCounted(), events: reader.field())
    }

    func write(to writer: inout ByteWriter) {
        writer.write(counted: key)
        writer.write(counted: bytes)
        writer.write(fields: events)
    }
}

extension KeyResult.Event: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        guard let kind = Change.Kind(rawValue: try reader.read()), kind.isOfKey,
            let cause = Change.Cause(logged: try reader.read())
        else { throw DecodingFailure("a change of a key", at: reader.position) }
        try self.init(kind: kind, cause: cause, value: reader.field(), deadline: reader.field())
    }

    func write(to writer: inout ByteWriter) {
        writer.write(fields: kind.rawValue, cause.logged, value, deadline)
    }
}
