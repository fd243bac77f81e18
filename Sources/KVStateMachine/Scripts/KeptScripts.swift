// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The texts of the scripts from `SCRIPT LOAD`, by their SHA-1. Only `SCRIPT FLUSH` removes them.
///
/// Savepoints and ``Definitions`` hold copies. The scripts are in buckets, so that an insertion copies only one bucket.
struct KeptScripts: Sendable {
    struct Script: Sendable {
        let name: String
        let text: [UInt8]
    }

    /// By the first byte of the SHA-1, each sorted by name. It is empty until the first insertion.
    private var buckets: [[Script]] = []
    private(set) var count: Int = 0
    /// The size of all texts, each with ``overhead``.
    private(set) var byteCount: Int = 0
    /// The sum of the digests of all texts; 0 if there is none.
    private(set) var digest: UInt64 = 0

    /// The limit on ``byteCount``. The texts count against no memory limit, and a snapshot copies them in one step.
    static let maximumBytes: Int = 16 << 20
    private static let overhead: Int = 256

    /// All scripts, sorted by name.
    var all: some Sequence<Script> { buckets.joined() }

    func hasRoom(for text: [UInt8]) -> Bool {
        byteCount + text.count + Self.overhead <= Self.maximumBytes
    }

    /// - Parameter name: The SHA-1 of the text in lowercase hexadecimal.
    func text(named name: String) -> [UInt8]? {
        guard let (bucket, index) = position(of: name), index < buckets[bucket].count,
            buckets[bucket][index].name == name
        else { return nil }
        return buckets[bucket][index].text
    }

    /// Adds a script, unless there is one with this name.
    mutating func insert(_ text: [UInt8], named name: String) {
        if buckets.isEmpty { buckets = Array(repeating: [], count: 256) }
        guard self.text(named: name) == nil, let (bucket, index) = position(of: name) else {
            return
        }
        buckets[bucket].insert(Script(name: name, text: text), at: index)
        count += 1
        byteCount += text.count + Self.overhead
        digest &+= ValueDigest.folded(
            ScriptCache.digest(of: text) ^ 0x6A09_E667_F3BC_C909, 0xBB67_AE85_84CA_A73B)
    }

    /// Finds where a name is, or belongs. Returns nil if there are no buckets, or if the name is not a SHA-1.
    private func position(of name: String) -> (bucket: Int, index: Int)? {
        guard !buckets.isEmpty, let first = UInt8(name.prefix(2), radix: 16) else { return nil }
        let scripts: [Script] = buckets[Int(first)]
        let low: Int = partitionPoint(count: scripts.count) { scripts[$0].name < name }
        return (Int(first), low)
    }
}
