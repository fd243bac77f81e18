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

extension KVError {
    init(_ introduction: String, _ problem: BloomProblem) {
        self.init(text: Array((introduction + problem.reason).utf8), isLimit: problem.isLimit)
    }

    // Clients compare these with the texts of RedisBloom.
    static let noFilter: KVError = KVError("ERR not found")
    static let filterExists: KVError = KVError("ERR item exists")
    static let filterIsFull: KVError = KVError("ERR non scaling filter is full")
    static let badFilterData: KVError = KVError("ERR received bad data")
}
