// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The keys and channels of the ``CommandTableClient``. A name tells the kind of value that the key usually has.
struct KeyPool {
    static var prefix: String { "t:" }

    private var keys: [(kind: String, name: String)] = []
    private var lastNumber: Int = 0

    static func isKey(_ word: String) -> Bool { word.hasPrefix(prefix) && word.hasSuffix("}") }

    var all: [String] { keys.map(\.name) }

    /// Picks one of the three keys of a kind.
    mutating func key(_ kind: String, _ random: inout SplitMix64) -> String {
        let known: [String] = keys.filter { $0.kind == kind }.map(\.name)
        let position: Int = random.number(in: 0...2)
        if position < known.count { return known[position] }
        lastNumber += 1
        let name: String =
            "\(Self.prefix)\(kind):\(lastNumber)\(random.one(of: ShardedWorkloads.tags))"
        keys.append((kind, name))
        return name
    }

    func kind(of name: String) -> String? { keys.first { $0.name == name }?.kind }

    /// Gives up a name for good.
    mutating func retire(_ name: String) { keys.removeAll { $0.name == name } }
}
