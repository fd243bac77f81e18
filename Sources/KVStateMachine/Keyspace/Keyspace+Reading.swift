// SPDX-License-Identifier: Apache-2.0

package import Raft

/// What commands about collections are made of.
extension KVStore {
    /// The machine version that knows of streams.
    package static let streamVersion: MachineVersion = 5

    /// What a change of a collection counts as towards the next pause, besides the nodes that it copies.
    private static var bytesPerChange: Int { 256 }

    /// The elements of a key that has a collection of this type, to be read; none if there is no such key.
    func elements(of key: Key, _ type: KVType) throws(KVError) -> Elements {
        guard let entry = entry(of: key) else { return Elements(type, page: .empty) }
        guard entry.type == type else { throw .wrongType }
        return entry.elements
    }

    /// Notes that a command goes through the elements of a key.
    func pass(_ key: Key) {
        guard let entry = peek(key, at: now), !entry.isString else { return }
        lookups.pass(entry.elements.count)
    }

    /// Calls `body` with the collection of a key, to be changed: an empty one if there is no such key. A key that is left
    /// with an empty one is removed.
    mutating func change<Result>(
        _ key: Key, _ type: KVType, _ body: (PackedTree) throws(KVError) -> Result
    ) throws(KVError) -> Result {
        let position = find(key)
        let tree: PackedTree
        if let entry = position?.entry {
            guard entry.type == type else { throw .wrongType }
            tree = entry.openCollection(in: shards[key.hash].epoch, allocator)
        } else {
            tree = PackedTree(type, in: allocator)
        }
        defer {
            if tree.isChanged {
                lookups.handledBytes &+= Self.bytesPerChange + Int(tree.copiedBytes)
                shards[key.hash].store(tree, key, at: position, revision: revision)
            }
        }
        return try body(tree)
    }

    /// Goes on with a collection that was there when the work on it began.
    mutating func changeAgain<Result>(
        _ key: [UInt8], _ type: KVType, _ body: (PackedTree) -> Result
    ) -> Result {
        unsafe key.withUnsafeBytes { key in
            do throws(KVError) {
                return try change(unsafe Key(ByteView(key)), type) { tree throws(KVError) in
                    body(tree)
                }
            } catch {
                preconditionFailure("a \(type.name) has become something else: \(error.message)")
            }
        }
    }

    /// Gives a key a new collection in the place of what it has, without a deadline; an empty one leaves no key.
    mutating func replace(_ key: Key, with tree: PackedTree) {
        if let position = find(key) { remove(key, at: position) }
        shards[key.hash].store(tree, key, at: nil, revision: revision)
    }
}
