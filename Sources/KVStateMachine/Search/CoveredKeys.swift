// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments
internal import SwiftRaftSearch

/// A walk over the keys of a database that an index covers. The keys may change between its slices.
struct CoveredKeys {
    /// nil after the last key.
    private(set) var place: KeyPlace? = KeyPlace(rawValue: 0)

    /// The fraction of the keys visited, from 0 to 1. It is 1 only when the walk is complete.
    var progress: Double { place.map { min(0.999_999, Double($0.rawValue) / 0x1p64) } ?? 1 }

    /// Returns the next small batch of covered keys.
    mutating func next(
        for definition: IndexDefinition, _ steps: inout Int, in keyspace: borrowing Keyspace
    ) -> [[UInt8]] {
        guard let start = place.take() else { return [] }
        var (keys, last, count): ([[UInt8]], KeyPlace?, Int) = ([], nil, 0)
        keyspace.visitEntries(from: start) { its, entry in
            // The cursor cannot point between keys with the same `KeyPlace`, so they stay in one batch.
            guard count < 1024 && keys.count < 64 || its == last else {
                place = its
                return false
            }
            (last, count) = (its, count + 1)
            if entry.hasType(definition.type), definition.covers(entry.key) {
                keys.append(entry.key.bytes)
            }
            return true
        }
        steps -= 1 + count / 16
        return keys
    }
}

extension IndexDefinition {
    var type: DataType { isJSON ? .json : .hash }

    func covers(_ key: ByteView) -> Bool {
        prefixes.contains { prefix in
            prefix.count <= key.count && prefix.withView { key[0..<prefix.count] == $0 }
        }
    }
}

extension HashFields: HashContent {
    func value(of name: ByteSpan) -> ByteSpan? { find(name.view).map { ByteSpan($0.value) } }

    func visit(_ indexes: Range<Int>, _ body: (ByteSpan, ByteSpan) -> Void) {
        visit(indexes) { field in
            body(ByteSpan(field.name), ByteSpan(field.value))
            return true
        }
    }
}

extension Keyspace {
    /// Whether reading a value may need the disk.
    var hasColdValues: Bool { isTiered && allocator.cache?.coldBytes ?? 0 > 0 }

    /// The entry of a key; nil if the key is missing, has expired, or is not of the type that the index covers.
    func document(_ key: [UInt8], of definition: IndexDefinition) -> Entry? {
        key.withView { peek(Key($0)) }.flatMap { $0.hasType(definition.type) ? $0 : nil }
    }

    func content(of entry: Entry) -> Content {
        entry.hasType(.json)
            ? .json(StoredNodes(entry.elements(of: .json))) : .hash(entry.fields(at: now))
    }

    /// Returns the leading keys that form one batch for loading cold values, with their entries.
    func batch(of keys: some Sequence<[UInt8]>, _ document: ([UInt8]) -> Entry?) -> [(
        key: [UInt8], entry: Entry?
    )] {
        var (entries, bytes): ([(key: [UInt8], entry: Entry?)], Int) = ([], 0)
        for key in keys.prefix(Self.batchLength) where bytes < allocator.cache?.loadBytes ?? .max {
            let entry: Entry? = document(key)
            entries.append((key, entry))
            bytes += entry?.contentBytes ?? 0
        }
        return entries
    }

    static var batchLength: Int { 64 }
}
