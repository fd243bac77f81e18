// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

extension DataType {
    /// See ``BloomFilter`` for the elements.
    static var bloom: DataType { DataType(number: 8, layout: .orderedPairs) }
}

extension TypeDescriptor {
    static let bloom: TypeDescriptor = TypeDescriptor(
        .bloom, name: "MBbloom--", commands: BloomWrites.all + BloomReads.all + BloomChunks.all,
        isValid: { element in
            guard let number = BloomBlock.number(of: element) else { return false }
            guard number == 0 else { return element.value.count == BloomBlock.byteCount }
            return BloomHeader(element.value.bytes).map { $0.problem == nil } ?? false
        }, rdb: .bloom)
}

extension CommandSpec.Group {
    /// RedisBloom sends no keyspace notifications.
    package static var bloom: Self { Self("bf", .bloom, of: .bloom) }
}

extension Keyspace {
    /// nil if the key does not exist.
    func filter(_ key: Key) throws(KVError) -> BloomFilter? {
        let elements: Elements = try elements(of: key, .bloom)
        return elements.isEmpty ? nil : try BloomFilter(elements)
    }
}
