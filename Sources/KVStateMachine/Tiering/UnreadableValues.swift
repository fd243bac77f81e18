// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension KVStore {
    /// Removes each key whose value, or a part of it, cannot be read. The index of a sorted set is rebuilt instead.
    /// - Returns: The database and the name of each such key.
    public mutating func removeUnreadableValues() -> [String] {
        guard let files = allocator.cache?.files else { return [] }
        var lost: [(database: UInt8, name: [UInt8])] = []
        for database in 0..<UInt8(max(1, databases.count)) {
            withDatabase(database) { store in
                store.visitEntries(from: KeyPlace(rawValue: 0)) { _, entry in
                    if !entry.salvage(from: files) { lost.append((database, entry.key.bytes)) }
                    return true
                }
            }
        }
        for (database, name) in lost {
            changeDatabase(database) { store in
                unsafe name.withUnsafeBytes { bytes in
                    let key: Key = unsafe Key(ByteView(bytes))
                    if let position = store.find(key) { store.remove(key, at: position) }
                }
            }
        }
        return lost.map { Self.name(ofKey: $0.name, in: $0.database) }
    }

    static func name(ofKey key: [UInt8], in database: UInt8) -> String {
        "database \(database), key \(quoted(key))"
    }

    /// As redis-cli reads and prints a key.
    private static func quoted(_ name: [UInt8]) -> String {
        let characters: [String] = name.map { byte in
            let isPlain: Bool = 0x20...0x7E ~= byte && !#"\""#.utf8.contains(byte)
            return isPlain
                ? String(Unicode.Scalar(byte))
                : (byte < 16 ? #"\x0"# : #"\x"#) + String(byte, radix: 16)
        }
        return "\"" + characters.joined() + "\""
    }
}

extension Entry {
    /// - Returns: Whether the whole value can be read afterwards.
    fileprivate func salvage(from files: ValueFiles) -> Bool {
        guard let tree else { return !isEvictable || cell.address.map(files.isReadable) ?? true }
        guard tree.isRootReadable(from: files) else { return false }
        guard tree.secondary?.isRootReadable(from: files) == false else { return true }
        guard tree.type == .sortedSet, let index = ScoreIndex.build(of: tree.root) else {
            return false
        }
        tree.replaceSecondary(with: PackedTree(root: index, secondary: nil))
        _ = tree.takeRemoved()
        tree.prepareForEviction()
        return true
    }
}

extension PackedTree {
    fileprivate func isRootReadable(from files: ValueFiles) -> Bool {
        var isReadable: Bool = true
        elements.visitRuns(0..<Int.max) { node, _ in
            if let address = node.run?.address { isReadable = files.isReadable(address) }
            return isReadable
        }
        return isReadable
    }
}
