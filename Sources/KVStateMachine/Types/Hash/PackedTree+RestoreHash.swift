// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The flags that a hash may have in the first byte of its key in a snapshot. Both need machine version 11.
struct HashFlags: OptionSet {
    let rawValue: UInt8

    /// The fields without a TTL are not sorted: see ``SmallHash``.
    static let insertionOrder: HashFlags = HashFlags(rawValue: 1 << 6)
    /// The elements of ``ExpiringFields`` follow the others. The two lengths, in 8 bytes each, precede all elements.
    static let expiringFields: HashFlags = HashFlags(rawValue: 1 << 7)
    static let all: HashFlags = [.insertionOrder, .expiringFields]
}

extension HashFlags {
    init(of elements: Elements) {
        self = []
        guard elements.type.layout == .fields else { return }
        if !elements.isSortedByHash { insert(.insertionOrder) }
        if elements.expiringFields != nil { insert(.expiringFields) }
    }
}

extension PackedTree {
    /// Reads a hash that has flags from a snapshot.
    /// - Parameter isStaged: True if a move may have sent only a part of its ``ExpiringFields``.
    /// - Throws: If the bytes are not such a hash.
    convenience init(
        restoringFields reader: inout ByteReader, _ type: DataType, _ flags: HashFlags,
        isStaged: Bool = false, in allocator: SlabAllocator
    ) throws(DecodingFailure) {
        let start: Int = reader.position
        let persistentBytes: UInt64 = try reader.read()
        let expiringBytes: UInt64? = flags.contains(.expiringFields) ? try reader.read() : nil
        func load(_ type: DataType, _ count: UInt64, _ checks: ElementLoader.Checks)
            throws(DecodingFailure) -> TreeNode
        {
            guard count <= UInt64(reader.remaining) else {
                throw DecodingFailure("fewer than \(count) bytes of fields", at: start)
            }
            var loader: ElementLoader = ElementLoader(
                type, byteCount: Int(count), checks: checks, in: allocator)
            let range: Range<Int> = try reader.skip(Int(count))
            guard let root = loader.load(range, from: reader) else {
                throw DecodingFailure("the fields of a hash in their order", at: start)
            }
            return root
        }
        let root: TreeNode = try load(
            type, persistentBytes, flags.contains(.insertionOrder) ? .contents : .all)
        var expiring: PackedTree?
        if let expiringBytes {
            expiring = PackedTree(
                root: try load(.orderedIndex, expiringBytes, .order), secondary: nil)
        }
        self.init(root: root, secondary: expiring)
        guard HashFlags(of: elements) == flags, isStaged || elements.isValidHash else {
            throw DecodingFailure("a hash with distinct fields that matches its flags", at: start)
        }
    }
}

extension Elements {
    /// Whether no field of a hash occurs twice, and its expiring fields are consistent. The order of large trees is not checked.
    var isValidHash: Bool {
        if isSmallHash {
            let sorted: [Element] = sortedByHash()
            if zip(sorted, sorted.dropFirst()).contains(where: { $0.name == $1.name }) {
                return false
            }
        }
        guard let expiring = expiringFields else { return true }
        if let check = LargeHashCheck(self) { return check.isValid }
        guard expiring.isConsistent else { return false }
        var areDistinct: Bool = true
        visit { element in
            areDistinct = expiring.deadline(of: element.name) == nil
            return areDistinct
        }
        return areDistinct
    }
}
