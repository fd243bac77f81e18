// SPDX-License-Identifier: Apache-2.0

/// The documents that could not be indexed, with the reasons.
struct FailedDocuments {
    private(set) var byteCount: Int = 0
    /// A key is the hash of a document's key, and an id an index of `failures`.
    private var keys: SortedPairs = SortedPairs()
    private var failures: [(key: [UInt8], reason: String)] = []
    private var unusedIDs: [UInt32] = []
    private let hash: ([UInt8]) -> UInt64

    init(hash: @escaping ([UInt8]) -> UInt64) { self.hash = hash }

    var count: Int { keys.count }

    /// The same one on all members.
    var first: (key: [UInt8], reason: String)? {
        var position: SortedPairs.Position = SortedPairs.Position()
        var (key, found): (UInt64?, [(key: [UInt8], reason: String)]) = (nil, [])
        while let pair = keys.next(&position), pair.key == key ?? pair.key {
            key = pair.key
            found.append(failures[Int(pair.id)])
        }
        return found.min { $0.key.lexicographicallyPrecedes($1.key) }
    }

    mutating func add(_ key: [UInt8], _ reason: String) {
        let id: UInt32 = unusedIDs.popLast() ?? UInt32(failures.count)
        if id == failures.count { failures.append((key, reason)) }
        failures[Int(id)] = (key, reason)
        keys.insert(hash(key), id)
        byteCount += 120 + key.count + reason.utf8.count
    }

    mutating func remove(_ key: [UInt8]) {
        guard count > 0,
            let id = keys.firstID(of: hash(key), where: { failures[Int($0)].key == key })
        else { return }
        byteCount -= 120 + key.count + failures[Int(id)].reason.utf8.count
        keys.remove(hash(key), id)
        failures[Int(id)] = ([], "")
        unusedIDs.append(id)
    }

    mutating func dismantle(_ steps: inout Int) -> Bool {
        failures.dismantle(&steps) && keys.dismantle(&steps)
    }
}
