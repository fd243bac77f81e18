// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftLua
internal import SwiftRaftNumerics

/// The scripts that clients have sent, for `EVALSHA`. The cache is replicated state.
///
/// It has the most recently used scripts from `EVAL` in compiled form, and evicts the least recently used one when it is
/// full. The scripts from `SCRIPT LOAD` are in ``kept``, where a call changes no state.
struct ScriptCache: Sendable {
    private struct Script: Sendable {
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
    private var compiledTexts: CompiledTexts = CompiledTexts()
    private var uses: UInt64 = 0
    /// The next scripts to evict, the least recently used last. One that has been used since is skipped.
    private var victims: [(name: String, lastUse: UInt64)] = []
    /// The number of compiled scripts that are not ``kept``.
    private var unkeptCount: Int = 0
    private(set) var size = 0
    /// Not part of the state.
    private(set) var evictedCount: Int = 0
    private let limit: Int
    /// The sums of the digests of the compiled scripts, and of their texts alone.
    private var compiledDigest: UInt64 = 0
    private var compiledTextsDigest: UInt64 = 0
    private(set) var kept: KeptScripts = KeptScripts()
    /// The ``kept`` scripts that this member has compiled, by name. It is not part of the state, and only looked up.
    private var keptPrograms: [String: LuaScript] = [:]
    /// The memory of the `keptPrograms`.
    private(set) var keptProgramBytes: Int = 0
    /// False until a script is added under ``StoreFeature/keptScripts``. Earlier versions did not record which command
    /// had sent a script, so all of their scripts count as kept.
    private var tracksOrigins: Bool = false

    /// The limit on the total size of the compiled scripts' texts, each with ``overhead``.
    static let mostBytes = 4 << 20
    private static let overhead = 1 << 10
    /// The maximum size of one script in bytes. It is limited because compilation cannot pause.
    static let longestText = 256 << 10

    init(limit: Int = mostBytes) { self.limit = limit }

    var isEmpty: Bool { scriptOfName.isEmpty && kept.count == 0 }
    var count: Int { kept.count + unkeptCount }

    /// The contribution to the state hash; 0 if there is no script.
    var digest: UInt64 { compiledDigest &+ kept.digest &+ (tracksOrigins ? 1 : 0) }
    /// A digest that does not depend on the order of use.
    var textsDigest: UInt64 { compiledTextsDigest &+ kept.digest }

    /// - Parameter name: The SHA-1 of the text in lowercase hexadecimal.
    func text(named name: String) -> [UInt8]? { scriptOfName[name]?.text ?? kept.text(named: name) }

    func contains(_ name: String) -> Bool { text(named: name) != nil }

    var texts: ScriptTexts {
        ScriptTexts(
            compiled: compiledTexts, kept: kept, tracksOrigins: tracksOrigins, digest: textsDigest)
    }

    /// True if the script stays until the next flush under ``StoreFeature/keptScripts``.
    func keeps(_ name: String) -> Bool {
        tracksOrigins ? kept.text(named: name) != nil : contains(name)
    }

    /// Keeps a script with its program, unless another text is kept under its name.
    mutating func keep(_ script: LuaScript, text: [UInt8]) {
        keep(text, named: script.digest)
        guard kept.text(named: script.digest) == text,
            keptPrograms.updateValue(script, forKey: script.digest) == nil
        else { return }
        keptProgramBytes += script.byteCount
    }

    mutating func keep(_ text: [UInt8], named name: String) {
        trackOrigins()
        if scriptOfName[name] != nil, kept.text(named: name) == nil { unkeptCount -= 1 }
        kept.insert(text, named: name)
    }

    /// Under ``StoreFeature/keptScripts``, call it before ``add(_:text:)``.
    mutating func trackOrigins() {
        guard !exchange(&tracksOrigins, with: true) else { return }
        for (name, script) in scriptOfName {  // unordered: `kept` sorts them
            kept.insert(script.text, named: name)
        }
        unkeptCount = 0
    }

    static func digest(of text: [UInt8]) -> UInt64 {
        unsafe text.withUnsafeBytes {
            unsafe ValueDigest(ByteView($0)).rawValue &+ UInt64($0.count)
        }
    }

    /// Returns the script with this SHA-1, if this member has compiled it. One from `EVAL` becomes the most recently used.
    mutating func use(named name: String) -> LuaScript? {
        guard let index = scriptOfName.index(forKey: name) else { return keptPrograms[name] }
        uses += 1
        return scriptOfName.values[index]  // unordered: one lookup
            .use(as: uses, updating: &compiledDigest)
    }

    /// Returns the script with this text, if it is compiled, and marks it as the most recently used.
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
            throw KVError(text: error.message, isLimit: error.isLimit)
        }
    }

    /// Adds a script that is not compiled yet, unless another text is kept under its name.
    mutating func add(_ script: LuaScript, text: [UInt8]) {
        guard kept.text(named: script.digest) ?? text == text else { return }
        uses += 1
        insert(script, text)
    }

    private mutating func insert(_ compiled: LuaScript, _ text: [UInt8]) {
        // SHA-1 collisions can be constructed, so another text may already have this name.
        remove(compiled.digest)
        let textDigest: UInt64 = Self.digest(of: text)
        let script = Script(compiled: compiled, text: text, textDigest: textDigest, lastUse: uses)
        scriptOfName[compiled.digest] = script
        nameOfText[text] = compiled.digest
        compiledTexts.insert(text, named: compiled.digest)
        size += script.size
        compiledTextsDigest &+= textDigest
        compiledDigest &+= script.digest
        if kept.text(named: compiled.digest) == nil { unkeptCount += 1 }
        while size > limit, let name = takeLeastRecentlyUsed() {
            remove(name)
            evictedCount += 1
        }
    }

    /// - Complexity: Amortized O(log n), because each sorted script is evicted or used again before the next sort.
    private mutating func takeLeastRecentlyUsed() -> String? {
        while !scriptOfName.isEmpty {
            if victims.isEmpty {
                victims = scriptOfName.map { ($0.key, $0.value.lastUse) }  // unordered: sorted
                victims.sort { $0.lastUse > $1.lastUse }
                assert(WorkProbe.note(visits: victims.count))
            }
            let (name, lastUse): (String, UInt64) = victims.removeLast()
            if scriptOfName[name]?.lastUse == lastUse { return name }
        }
        return nil
    }

    private mutating func remove(_ name: String) {
        guard let script = scriptOfName.removeValue(forKey: name) else { return }
        nameOfText[script.text] = nil
        compiledTexts.remove(script.text, named: name)
        if kept.text(named: name) == nil { unkeptCount -= 1 }
        size -= script.size
        compiledTextsDigest &-= script.textDigest
        compiledDigest &-= script.digest
    }
}

extension ScriptCache {
    /// Added to the `lastUse` of the compiled scripts in a snapshot if the cache tracks origins.
    private static var originsFlag: UInt64 { 1 << 63 }

    /// Writes the number of records in 4 bytes, and then the records. Each has a `lastUse` in 8 bytes, and a text.
    ///
    /// The kept texts come first, sorted by name, with a `lastUse` of 0. The compiled scripts follow, the least
    /// recently used first.
    func write(to writer: inout ByteWriter) {
        writer.write(UInt32(kept.count + scriptOfName.count))
        for script in kept.all {
            writer.write(UInt64(0))
            writer.write(counted: script.text)
        }
        for script in scriptOfName.values.sorted(by: { $0.lastUse < $1.lastUse }) {
            writer.write(script.lastUse | (tracksOrigins ? Self.originsFlag : 0))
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
            let flagged: UInt64 = try reader.read()
            let lastUse: UInt64 = flagged & ~Self.originsFlag
            let text = try reader.readCounted()
            if flagged == 0, uses == 0, text.count <= Self.longestText {
                keep(text, named: SHA1.hex(text))
                continue
            }
            guard lastUse > uses, text.count <= Self.longestText, let script = try? LuaScript(text)
            else { throw DecodingFailure("a script that was used later", at: start) }
            if flagged != lastUse { tracksOrigins = true }
            uses = lastUse
            insert(script, text)
        }
        guard count > 0, kept.count + scriptOfName.count == count else {
            throw DecodingFailure("as many scripts as there is room for, not \(count)", at: start)
        }
    }
}
