// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// Builds a stream from the parts of a payload, and checks what the decoder cannot: duplicates, and the owners of pending entries.
final class StreamRestorer {
    let tree: PackedTree
    var maximumEntryBytes: Int = KVStore.maximumValueBytes
    /// The current group's pending entries whose owner has not been read yet.
    ///
    /// This is a tree because a dictionary would stall the event loop when it grows.
    private let unowned: PackedTree
    private(set) var hasGroups: Bool = false
    private var group: UInt64 = 0
    private var consumer: UInt64 = 0
    private var producer: [UInt8] = []

    /// Times are kept in this range, so that differences between them cannot overflow.
    private static let times: ClosedRange<Int64> = 0...(1 << 48)

    init(_ tree: PackedTree) {
        self.tree = tree
        unowned = PackedTree(.orderedIndex, in: tree.allocator)
    }

    func add(_ part: RDBStreamElement) throws(KVError) {
        switch part {
        case .entry(let id, let fields):
            try value(of: fields).withView {
                tree.put(StreamElement.entry.name(id: EntryID(id)), value: $0)
            }
        case .state(let length, let last, let lastDeleted, let added):
            tree.setStream(
                StreamHead(
                    last: EntryID(last), lastDeleted: EntryID(lastDeleted),
                    added: max(Int64(length), Int64(clamping: added))))
        case .group(let name, let last, let read):
            try endGroup()
            try addGroup(try Self.checked(name), after: EntryID(last), read: read)
        case .pending(let id, let time, let count):
            guard unowned.elements.delivery(of: EntryID(id), to: group) == nil else {
                throw .badPayload
            }
            let delivery: Delivery = Delivery(
                consumer: Delivery.noConsumer, time: Self.clamped(time),
                count: Int64(clamping: count))
            delivery.withValue {
                unowned.put(StreamElement.delivery.name(group, id: EntryID(id)), value: $0)
            }
        case .consumer(let name, let seen, let active):
            try addConsumer(try Self.checked(name), seen: seen, active: active)
        case .owned(let id):
            var delivery: Delivery = try takeUnowned(EntryID(id))
            delivery.consumer = consumer
            tree.setDelivery(of: EntryID(id), to: group, delivery)
        case .released(let id):
            let count: Int64 = try takeUnowned(EntryID(id)).count
            tree.setDelivery(
                of: EntryID(id), to: group, .released(number: tree.takeNumber(), count: count))
        case .idempotency(let seconds, let size):
            let settings: IdempotencySettings = IdempotencySettings(
                duration: Int64(clamping: seconds), maximumSize: Int64(clamping: size))
            guard IdempotencySettings.durations.contains(settings.duration),
                IdempotencySettings.sizes.contains(settings.maximumSize)
            else { throw .badPayload }
            setIdempotency(settings)
        case .producer(let name): producer = try Self.checked(name)
        case .producerEntry(let token, let id):
            try Self.checked(token).withView { token in
                producer.withView { tree.addRecord(token, of: $0, EntryID(id)) }
            }
        case .idempotencyCounters(let added, let duplicates):
            var settings: IdempotencySettings = tree.elements.idempotency
            settings.added = Int64(clamping: added)
            settings.duplicates = Int64(clamping: duplicates)
            setIdempotency(settings)
        }
    }

    /// The bytes that ``add(_:)`` handles for a part, in addition to the part's own.
    func extraBytes(forPart part: RDBStreamElement) -> Int {
        if case .producerEntry = part { producer.count } else { 0 }
    }

    /// Checks that every pending entry of the last group has an owner or is released.
    func endGroup() throws(KVError) {
        guard unowned.isEmpty else { throw .badPayload }
    }

    /// The nodes that are not part of the stream, to be freed after a failure.
    func takeScratch() -> [TreeNode] { unowned.takeAll() }

    private func addGroup(_ name: [UInt8], after last: EntryID, read: Int64?) throws(KVError) {
        let number: UInt64? = name.withView { name in
            guard tree.elements.group(name) == nil else { return nil }
            tree.addGroup(name, after: last, read: read)
            return tree.elements.group(name)?.number
        }
        guard let number else { throw .badPayload }
        (group, hasGroups) = (number, true)
    }

    private func addConsumer(_ name: [UInt8], seen: Int64, active: Int64) throws(KVError) {
        let number: UInt64? = name.withView { name in
            guard tree.elements.consumer(name, of: group) == nil else { return nil }
            let consumer: StreamConsumer = StreamConsumer(
                number: tree.noteConsumer(name, of: group, at: 0), seen: Self.clamped(seen),
                active: active < 0 ? nil : Self.clamped(active))
            tree.setConsumer(name, of: group, consumer)
            return consumer.number
        }
        guard let number else { throw .badPayload }
        consumer = number
    }

    private func takeUnowned(_ id: EntryID) throws(KVError) -> Delivery {
        guard let delivery = unowned.elements.delivery(of: id, to: group) else { throw .badPayload }
        unowned.remove(StreamElement.delivery.name(group, id: id))
        return delivery
    }

    /// Redis 8.6 and later write the default settings into every stream. Those are not stored.
    private func setIdempotency(_ settings: IdempotencySettings) {
        if settings != tree.elements.idempotency { tree.setIdempotency(settings) }
    }

    private static func clamped(_ time: Int64) -> Int64 {
        min(max(time, times.lowerBound), times.upperBound)
    }

    private static func checked(_ name: [UInt8]) throws(KVError) -> [UInt8] {
        guard name.count <= KVStore.maximumKeyBytes else {
            throw KVError(
                limit:
                    "ERR Bad data format: it has a name of more than \(KVStore.maximumKeyBytes) bytes"
            )
        }
        return name
    }

    /// The value of an entry's element: each field and value after its length. The limit is that of `XADD`.
    private func value(of fields: [[UInt8]]) throws(KVError) -> [UInt8] {
        let byteCount: Int = fields.reduce(0) { $0 + $1.count + 5 }
        guard byteCount <= maximumEntryBytes else {
            throw KVError(
                limit:
                    "ERR Bad data format: it has an entry of more than \(maximumEntryBytes) bytes"
            )
        }
        var value: [UInt8] = []
        value.reserveCapacity(byteCount)
        for field in fields {
            // A list element is one length-prefixed string, so its encoding can be reused here.
            field.withView { field in
                ElementKey(inOrder: field).withElement(.list) {
                    unsafe value.append(contentsOf: $0.buffer)
                }
            }
        }
        return value
    }
}
