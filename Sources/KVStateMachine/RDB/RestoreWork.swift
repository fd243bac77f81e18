// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// Runs `RESTORE` by building the value outside the keyspace, element by element.
///
/// The key is replaced only when the whole payload has proved valid.
///
/// What ``RDBPayloadDecoder`` accepts, and the work that it reports, are replicated behavior.
final class RestoreWork: LongWork {
    private let key: [UInt8]
    private let deadline: Int64?
    private var decoder: RDBPayloadDecoder
    private var string: [UInt8]?
    /// The long string or element for which the decoder waits.
    private var long: RestoredString?
    /// The digest of the latest long string; nil once its element has been added to a collection.
    private var digest: ValueDigest?
    private var restorer: (any CollectionRestorer)?
    /// The size of the elements restored so far, plus ``elementBytes`` of overhead for each.
    private var restoredBytes: Int = 0

    /// The limit on the restored size. Compression and shared field names let a short payload expand to far more.
    static let maximumBytes: Int = 256 << 20
    private static let elementBytes: Int = 16
    /// What long elements add to ``maximumBytes``.
    private var longBytes: Int = 0
    /// The limit on the decoder's work, which counts a byte up to three times.
    private let maximumWork: Int

    init(_ key: [UInt8], deadline: Int64?, payload: [UInt8], _ semantics: Semantics) throws(KVError)
    {
        let limits: RDBLimits = RDBLimits(
            stringBytes: semantics.maximumValueBytes, packedBytes: semantics.maximumEntryBytes,
            entryFields: KVStore.maximumUnslicedArguments / 2,
            allowsDocuments: semantics.has(.json),
            filterBytes: semantics.has(.bloomFilters) ? 2 * KVStore.maximumValueBytes : 0
        )
        maximumWork =
            Self.maximumBytes + (semantics.has(.largeValues) ? 3 * KVStore.largestValueBytes : 0)
        self.key = key
        self.deadline = deadline
        do throws(RDBError) { decoder = try RDBPayloadDecoder(payload, limits: limits) } catch {
            throw KVError(error)
        }
        if semantics.has(.largeValues) { decoder.pause(atStringsAbove: LongValues.threshold) }
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        let pinned: PinnedValues =
            restorer?.allowsEviction == false
            ? .all : keyspace.pinned(whileBuilding: restorer?.tree, otherwise: .nothing)
        return keyspace.prepareSlice(keeping: pinned) {
            guard let restorer, restorer.tree.hasColdRuns else { return }
            let elements: Elements = restorer.tree.elements
            elements.probeChange()
            if elements.type.layout == .fields { elements.probeHash(at: keyspace.now) }
            guard restorer.searches else { return }
            var (trial, left): (RDBPayloadDecoder, Int) = (decoder, steps)
            while left > 0, trial.awaitedString == nil, let element = try? trial.next() {
                left -= element.steps + element.byteCount / 1024
                restorer.probe(element)
            }
        }
    }

    func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        do throws(KVError) {
            while steps > 0 {
                guard try restorer?.proceed(&steps) ?? true else { return nil }
                if let stored = decoder.awaitedString {
                    try decode(stored, &steps, for: keyspace.allocator.longValues)
                    // The next slice first loads the values that the element needs.
                    if steps < 1 << 32 { return nil }
                    continue
                }
                let before: Int = decoder.work + restoredBytes
                guard let element = try nextElement() else { return try finish(in: &keyspace) }
                restoredBytes += element.byteCount + Self.elementBytes * element.stringCount
                restoredBytes += restorer?.extraBytes(for: element) ?? 0
                steps -= element.steps + (decoder.work + restoredBytes - before) / 1024
                if element.byteCount > LongValues.threshold, keyspace.semantics.has(.largeValues) {
                    longBytes = min(longBytes + element.byteCount, KVStore.largestValueBytes)
                }
                guard restoredBytes <= Self.maximumBytes + longBytes, decoder.work <= maximumWork
                else {
                    throw KVError(
                        "TOOLARGE the restored value exceeds the limit of \(Self.maximumBytes + longBytes) bytes; write it in parts"
                    )
                }
                try add(element, in: keyspace)
                if digest != nil, string == nil, decoder.awaitedString == nil {
                    endLongElement(in: keyspace.allocator.longValues)
                }
            }
            return nil
        } catch {
            if digest != nil { endLongElement(in: keyspace.allocator.longValues) }
            if let restorer {
                keyspace.shards.removedNodes.add(restorer.tree.takeAll() + restorer.takeScratch())
            }
            return .error(error)
        }
    }

    /// Does a slice of the long string for which the decoder waits.
    private func decode(_ stored: RDBStoredString, _ steps: inout Int, for values: LongValues)
        throws(KVError)
    {
        let current: RestoredString = long ?? RestoredString(stored, of: decoder.kind)
        long = current
        guard try current.proceed(&steps, for: values) else { return }
        decoder.supply(current.bytes)
        (long, digest) = (nil, current.digest)
    }

    private func endLongElement(in values: LongValues) {
        digest = nil
        values.endPart(keepingOffers: values.offerCount)
    }

    private func nextElement() throws(KVError) -> RDBElement? {
        do throws(RDBError) { return try decoder.next() } catch { throw KVError(error) }
    }

    private func add(_ element: RDBElement, in keyspace: borrowing Keyspace) throws(KVError) {
        switch element {
        case .progress: break
        case .unsupported(let reason): throw KVError(limit: "ERR Bad data format: \(reason)")
        case .string(let bytes): string = bytes
        case .document(let text) where text.count > KVStore.maximumValueBytes:
            throw .tooLarge(limit: KVStore.maximumValueBytes)
        case .listItem, .setMember, .scoredMember, .field, .stream, .document, .filter:
            if restorer == nil { beginCollection(with: element, in: keyspace) }
            try restorer?.add(element.inStoreTime(of: keyspace), at: keyspace.now)
        }
    }

    private func beginCollection(with first: RDBElement, in keyspace: borrowing Keyspace) {
        for descriptor in DataType.descriptors where restorer == nil {
            restorer = descriptor.rdb?.restorer(first, keyspace.allocator)
        }
        (restorer as? StreamRestorer)?.maximumEntryBytes = keyspace.semantics.maximumEntryBytes
    }

    private func finish(in keyspace: inout Keyspace) throws(KVError) -> KVReply {
        // A collection without elements is invalid. A hash whose fields have all expired is valid, and leaves no key.
        guard string != nil || restorer != nil else { throw .badPayload }
        try restorer?.finish()
        let tree: PackedTree? = restorer?.tree
        key.withView { bytes in
            let key: Key = Key(bytes)
            if let deadline, deadline <= keyspace.now {
                keyspace.remove(key)
                keyspace.shards.removedNodes.add(tree?.takeAll() ?? [])
            } else if let tree {
                keyspace.replace(key, with: tree, deadline: deadline)
            } else {
                keyspace.remove(key)
                let values: LongValues = keyspace.allocator.longValues
                values.offering(string ?? [], digest: digest) {
                    keyspace.store(key, at: nil, $0, deadline: deadline)
                }
            }
        }
        return .ok
    }
}

extension RDBElement {
    /// Converts the element's times from the clock that clients see to the store's clock.
    fileprivate func inStoreTime(of keyspace: borrowing Keyspace) -> RDBElement {
        let lead: Int64 = keyspace.clock.lead
        if case .field(let name, let value, let expiry?) = self {
            return .field(name, value: value, expiry: expiry.shifted(by: lead))
        }
        guard case .stream(let part) = self, keyspace.semantics.has(.steadyTTLs) else {
            return self
        }
        func convert(_ time: Int64) -> Int64 { time > 0 ? max(0, time.shifted(by: lead)) : time }
        if case .pending(let id, let time, let count) = part {
            return .stream(.pending(id, deliveryTime: convert(time), deliveryCount: count))
        }
        guard case .consumer(let name, let seen, let active) = part else { return self }
        return .stream(.consumer(name, seenTime: convert(seen), activeTime: convert(active)))
    }

    /// The bytes of the element's names and values.
    fileprivate var byteCount: Int {
        switch self {
        case .string(let bytes), .listItem(let bytes), .setMember(let bytes),
            .scoredMember(let bytes, _), .document(let bytes), .filter(.bits(let bytes)):
            bytes.count
        case .field(let name, let value, _): name.count + value.count
        case .stream(.entry(_, let fields)): fields.reduce(0) { $0 + $1.count }
        case .stream, .filter, .unsupported, .progress: 0
        }
    }

    fileprivate var stringCount: Int {
        if case .stream(.entry(_, let fields)) = self { fields.count } else { 1 }
    }

    /// The cost of adding the element to a tree, without its bytes.
    fileprivate var steps: Int {
        switch self {
        case .string, .listItem, .setMember, .document, .filter, .unsupported, .progress: 1
        case .scoredMember, .field: 2
        case .stream(.entry): 1 + stringCount / 8
        case .stream: 8
        }
    }
}
