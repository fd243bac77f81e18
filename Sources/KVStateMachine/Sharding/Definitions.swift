// SPDX-License-Identifier: Apache-2.0

package import Raft
internal import SwiftRaftSearch

/// The users, functions, indexes and scripts of the directory, which hold for all groups. It is immutable.
///
/// Every data group logs a copy of the users, functions and indexes, and of each script just before it runs it.
package final class Definitions: Sendable {
    /// Grows whenever the users, the functions or the indexes change, or the scripts are flushed.
    package let version: UInt64
    /// The directory's log index at which these were read.
    package let index: LogIndex
    /// The secret of the hash function that orders the directory's keys.
    package let secret: UInt64
    /// The argument of `KV.DEFINE`.
    ///
    /// It starts with the version and the number of script flushes, in 8 bytes each. Then come the functions, the
    /// indexes if the top bit of the flush count is set, the script limits if the next bit is set, and the users if
    /// there are any.
    private let encoded: [UInt8]
    private let scripts: ScriptTexts

    private static var hasIndexes: UInt64 { 1 << 63 }
    private static var hasScriptLimits: UInt64 { 1 << 62 }

    /// - Parameter earlier: The definitions at an earlier entry of the same log.
    package init(of store: borrowing KVStore, at index: LogIndex, after earlier: Definitions? = nil)
    {
        self.index = index
        version = store.definitionsVersion
        secret = store.databases.first.secret.rawValue
        scripts = store.scripting.scripts.texts
        if let earlier, earlier.version == version {
            encoded = earlier.encoded
            return
        }
        var writer: ByteWriter = ByteWriter()
        writer.write(version)
        let catalog: IndexCatalog = store.search.catalog
        let settings: ScriptSettings = store.scripting.settings
        var flagged: UInt64 = store.sharding?.scriptFlushes ?? 0
        if !catalog.isEmpty { flagged |= Self.hasIndexes }
        if settings.steps != 0 || settings.memory != 0 { flagged |= Self.hasScriptLimits }
        writer.write(flagged)
        store.scripting.libraries.write(to: &writer)
        if !catalog.isEmpty { writer.write(raw: catalog.encoded) }
        if flagged & Self.hasScriptLimits != 0 { settings.writeSettings(to: &writer) }
        if !store.users.isEmpty { store.users.write(to: &writer) }
        encoded = writer.bytes
    }

    package func isCurrent(in store: borrowing KVStore) -> Bool {
        version == store.definitionsVersion
            && scripts.digest == store.scripting.scripts.textsDigest
    }

    package func hasScript(withText text: [UInt8]) -> Bool { scripts.compiled.contains(text) }

    /// True if no group may evict the script.
    package func keepsScript(named name: String) -> Bool { scripts.keeps(name) }

    /// The command that gives a data group these users and functions.
    package var update: KVCommand { KVCommand(own: "kv.define", encoded) }

    /// The command that gives a data group a script; nil if the directory does not have it.
    /// - Parameter version: The group's machine version.
    package func load(scriptNamed name: String, in version: MachineVersion) -> KVCommand? {
        guard let text = scripts.text(named: name) else { return nil }
        let words: [[UInt8]] =
            scripts.keeps(name)
            ? Self.loadCommand(for: text) : Self.cacheCommand(for: text, in: version)
        return try? KVCommand(words)
    }

    /// The words of a command that adds a script that may be evicted.
    package static func cacheCommand(for text: [UInt8], in version: MachineVersion) -> [[UInt8]] {
        version < StoreFeature.keptScripts.version
            ? loadCommand(for: text) : [Array("kv.cachescript".utf8), text]
    }

    private static func loadCommand(for text: [UInt8]) -> [[UInt8]] {
        [Array("SCRIPT".utf8), Array("LOAD".utf8), text]
    }

    /// The lowercase names of the scripts that a command, or the commands of a transaction, run with `EVALSHA`.
    /// - Parameter arguments: As they stand in the log.
    package static func scriptNames(in command: CommandID, _ arguments: UnsafeRawBufferPointer)
        -> [String]
    {
        func names(in call: CommandCall) -> [String] {
            if case .decide(let step) = TransactionStep(call) {
                return step.part.commands.withCall(at: 0) { names(in: $0) }
            }
            var call: CommandCall = call
            guard call.command.kind == .transaction else {
                return call.command.name.hasPrefix("evalsha") ? [call.next().text.lowercased()] : []
            }
            var found: [String] = []
            while !call.isEmpty {
                if case .command(let item) = call.item() { found += names(in: item) }
            }
            return found
        }
        return names(in: CommandCall(command, unsafe ByteView(arguments), now: 0))
    }

    static func apply(_ encoded: [UInt8], to store: inout KVStore) throws(KVError) {
        guard let state = store.sharding, state.map == nil else { throw .outdatedStep }
        var reader: ByteReader = ByteReader(encoded)
        do throws(DecodingFailure) {
            let (version, flagged): (UInt64, UInt64) = (try reader.read(), try reader.read())
            let flushes: UInt64 = flagged & ~(hasIndexes | hasScriptLimits)
            guard version > state.definitionsVersion else { return }
            let libraries = try FunctionLibraries(
                restoring: &reader, secret: store.databases.first.secret,
                reusing: store.scripting.libraries.all)
            let catalog: IndexCatalog =
                flagged & hasIndexes == 0
                ? IndexCatalog()
                : try IndexCatalog(restoring: &reader, reusing: store.search.catalog)
            var settings: ScriptSettings = store.scripting.settings
            _ = settings.set(steps: 0, memory: 0)
            if flagged & hasScriptLimits != 0 { try settings.readSettings(from: &reader) }
            store.users = reader.remaining == 0 ? .empty : try UserTable(restoring: &reader)
            store.search.replaceCatalog(by: catalog, in: store.databases.first)
            (store.scripting.libraries, store.scripting.settings) = (libraries, settings)
            if flushes != state.scriptFlushes { store.scripting.scripts = ScriptCache() }
            (state.definitionsVersion, state.scriptFlushes) = (version, flushes)
        } catch {
            throw .syntax
        }
    }
}

/// The version of the ``Definitions`` by which a front end has authorized a request, shortened to fit into its route.
package struct DefinitionsStamp: Equatable, Sendable {
    package let rawValue: UInt16

    /// For a request that is not checked.
    package static var none: DefinitionsStamp { DefinitionsStamp(rawValue: 0) }

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    package init(version: UInt64) { rawValue = UInt16(version % 65_535) + 1 }

    /// Compares the stamp with a version, allowing for wraparound.
    ///
    /// Most differences count as older, because a wrong "older" only delays a request.
    @inline(__always)
    package func isOlder(than version: UInt64) -> Bool {
        let own: DefinitionsStamp = DefinitionsStamp(version: version)
        guard self != own, self != .none else { return false }
        return (Int(own.rawValue) - Int(rawValue) + 65_535) % 65_535 < 65_000
    }
}

extension KVStore {
    /// The version of the users and functions in a sharded store.
    package var definitionsVersion: UInt64 { sharding?.definitionsVersion ?? 0 }

    /// - Parameter isKept: True if a script that may be evicted does not count.
    package func hasScript(named name: String, isKept: Bool) -> Bool {
        isKept ? scripting.scripts.keeps(name) : scripting.scripts.contains(name)
    }
}

extension ShardState {
    func digest(ofDefinitionsIn store: borrowing KVStore) -> UInt64 {
        store.users.digest &+ store.scripting.libraries.digest &* 3 &+ scriptFlushes
            &+ store.search.digest &+ store.scripting.settings.settingsDigest
    }

    /// Raises the directory's version if the last command has changed its definitions.
    func noteDefinitions(of store: borrowing KVStore) {
        guard slots.group == .directory else { return }
        let current: UInt64 = digest(ofDefinitionsIn: store)
        if exchange(&definitionsDigest, with: current) != current { definitionsVersion += 1 }
    }
}
