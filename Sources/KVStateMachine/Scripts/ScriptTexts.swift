// SPDX-License-Identifier: Apache-2.0

/// The texts of the compiled scripts. They are in buckets, so that a change copies only one while the others are shared.
struct CompiledTexts: Sendable {
    private struct Bucket {
        var textOfName: [String: [UInt8]] = [:]
        var texts: Set<[UInt8]> = []
    }

    /// Only looked up.
    private var buckets: [Bucket] = Array(repeating: Bucket(), count: 64)

    func text(named name: String) -> [UInt8]? { buckets[index(of: name)].textOfName[name] }

    func contains(_ text: [UInt8]) -> Bool { buckets[index(of: text)].texts.contains(text) }

    mutating func insert(_ text: [UInt8], named name: String) {
        buckets[index(of: name)].textOfName[name] = text
        buckets[index(of: text)].texts.insert(text)
    }

    mutating func remove(_ text: [UInt8], named name: String) {
        buckets[index(of: name)].textOfName[name] = nil
        buckets[index(of: text)].texts.remove(text)
    }

    private func index(of name: String) -> Int {
        name.utf8.prefix(3).reduce(0) { $0 * 17 + Int($1) } % buckets.count
    }

    private func index(of text: [UInt8]) -> Int {
        Int(ScriptCache.digest(of: text) % UInt64(buckets.count))
    }
}

/// A copy of the texts of a ``ScriptCache``. Unlike a copy of the cache, it does not make the cache's next change slow.
struct ScriptTexts: Sendable {
    let compiled: CompiledTexts
    let kept: KeptScripts
    let tracksOrigins: Bool
    /// See ``ScriptCache/textsDigest``.
    let digest: UInt64

    func text(named name: String) -> [UInt8]? {
        compiled.text(named: name) ?? kept.text(named: name)
    }

    /// See ``ScriptCache/keeps(_:)``.
    func keeps(_ name: String) -> Bool {
        (tracksOrigins ? kept.text(named: name) : text(named: name)) != nil
    }
}
