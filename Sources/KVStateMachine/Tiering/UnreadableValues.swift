// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension KVStore {
    /// Removes each key whose value, or a part of it, cannot be read. The index of a sorted set is rebuilt instead.
    /// - Returns: The database and the name of each such key.
    public mutating func removeUnreadableValues() -> [String] {
        guard let files = allocator.cache?.files else { return [] }
        var lost: [(database: UInt8, name: [UInt8])] = []
        for database in databases.positions {
            databases.read(database) { keyspace in
                keyspace.visitEntries(from: KeyPlace(rawValue: 0)) { _, entry in
                    if !entry.salvage(from: files) { lost.append((database, entry.key.bytes)) }
                    return true
                }
            }
        }
        for (database, name) in lost {
            databases.change(database) { keyspace in name.withView { keyspace.remove(Key($0)) } }
        }
        return lost.map { Databases.name(ofKey: $0.name, in: $0.database) }
    }
}

extension Databases {
    static func name(ofKey key: [UInt8], in position: UInt8) -> String {
        "\(position == staging ? "incoming move" : "database \(position)"), key \(quoted(key))"
    }

    /// Quotes a key name the way redis-cli reads and prints it.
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
        guard tree.type.layout == .scores, let index = ScoreIndex.build(of: tree.root) else {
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
