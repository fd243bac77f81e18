// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftLua

/// The scripts that clients have sent, for `EVALSHA`. The cache is replicated state.
///
/// When it is full, the least recently used script is evicted first.
struct ScriptCache {
    private struct Script {
        let compiled: LuaScript
        let text: [UInt8]
        let textDigest: UInt64
        /// The value of the cache's use counter when this script was last used.
        var lastUse: UInt64

        var size: Int { text.count + ScriptCache.overhead }

        /// The script's contribution to the state hash.
        var digest: UInt64 {
            ValueDigest.folded(
                textDigest ^ 0xA24B_AED4_963E_E407, lastUse &* 0x9FB2_1C65_1E98_DF25)
        }

        mutating func use(as use: UInt64, updating sum: inout UInt64) -> LuaScript {
            sum &-= digest
            lastUse = use
            sum &+= digest
            return compiled
        }
    }

    private var scriptOfName: [String: Script] = [:]
    private var nameOfText: [[UInt8]: String] = [:]
    private var uses: UInt64 = 0
    private var size = 0
    private let limit: Int
    /// The sum of the digests of all scripts; 0 if there is none.
    private(set) var digest: UInt64 = 0
    /// A digest of the texts alone, which does not depend on the order of use.
    private(set) var textsDigest: UInt64 = 0

    /// The limit on the total size of all texts, each with ``overhead``.
    static let mostBytes = 4 << 20
    private static let overhead = 1 << 10
    /// The maximum size of one script in bytes. It is limited because compilation cannot pause.
    static let longestText = 256 << 10

    init(limit: Int = mostBytes) { self.limit = limit }

    var isEmpty: Bool { scriptOfName.isEmpty }
    var count: Int { scriptOfName.count }

    /// The texts by their names.
    var texts: [String: [UInt8]] { scriptOfName.mapValues(\.text) }

    /// - Parameter name: The SHA-1 of the text in lowercase hexadecimal.
    func contains(_ name: String) -> Bool { scriptOfName[name] != nil }

    /// Returns the script with this SHA-1, if it is cached, and marks it as the most recently used.
    mutating func use(named name: String) -> LuaScript? {
        guard let index = scriptOfName.index(forKey: name) else { return nil }
        uses += 1
        return scriptOfName.values[index].use(as: uses, updating: &digest)  // unordered: one lookup
    }

    /// Returns the script with this text, if it is cached, and marks it as the most recently used.
    mutating func use(withText text: [UInt8]) -> LuaScript? {
        guard let name = nameOfText[text] else { return nil }
        return use(named: name)
    }

    /// - Throws: If the text is too long or does not compile.
    static func compile(_ text: [UInt8], in revision: LuaRevision, meter: inout CompileMeter)
        throws(KVError) -> LuaScript
    {
        guard text.count <= longestText else { throw .scriptTooLong }
        do throws(LuaSyntaxError) {
            return try LuaScript(text, in: revision, meter: &meter)
        } catch {
            throw KVError(text: error.message)
        }
    }

    /// Keeps a script that is not in the cache.
    mutating func add(_ script: LuaScript, text: [UInt8]) {
        uses += 1
        insert(script, text)
    }

    private mutating func insert(_ compiled: LuaScript, _ text: [UInt8]) {
        // SHA-1 collisions can be constructed, so another text may already have this name.
        remove(compiled.digest)
        let textDigest = unsafe text.withUnsafeBytes {
            unsafe ValueDigest(ByteView($0)).rawValue &+ UInt64($0.count)
        }
        let script = Script(compiled: compiled, text: text, textDigest: textDigest, lastUse: uses)
        scriptOfName[compiled.digest] = script
        nameOfText[text] = compiled.digest
        size += script.size
        textsDigest &+= textDigest
        digest &+= script.digest
        while size > limit,
            let oldest = scriptOfName.min(by: { $0.value.lastUse < $1.value.lastUse })
        {
            remove(oldest.key)
        }
    }

    private mutating func remove(_ name: String) {
        guard let script = scriptOfName.removeValue(forKey: name) else { return }
        nameOfText[script.text] = nil
        size -= script.size
        textsDigest &-= script.textDigest
        digest &-= script.digest
    }
}

extension ScriptCache {
    /// Writes the number of scripts in 4 bytes, and then the scripts, the least recently used first.
    ///
    /// Each has its `lastUse` in 8 bytes, and its text.
    func write(to writer: inout ByteWriter) {
        writer.write(UInt32(scriptOfName.count))
        for script in scriptOfName.values.sorted(by: { $0.lastUse < $1.lastUse }) {
            writer.write(script.lastUse)
            writer.write(counted: script.text)
        }
    }

    /// Reads at least one script.
    init(restoring reader: inout ByteReader) throws(DecodingFailure) {
        self.init()
        let start = reader.position
        let count = try reader.read(UInt32.self)
        for _ in 0..<count {
            let start = reader.position
            let lastUse = try reader.read(UInt64.self)
            let text = try reader.readCounted()
            guard lastUse > uses, lastUse < 1 << 63, text.count <= Self.longestText,
                let script = try? LuaScript(text)
            else { throw DecodingFailure("a script that was used later", at: start) }
            uses = lastUse
            insert(script, text)
        }
        guard count > 0, scriptOfName.count == count else {
            throw DecodingFailure("as many scripts as there is room for, not \(count)", at: start)
        }
    }
}
