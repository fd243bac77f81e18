// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftLua

/// The libraries that `FUNCTION LOAD` has loaded. They are replicated state.
///
/// Unlike cached scripts, libraries stay until they are deleted.
struct FunctionLibraries {
    struct Library {
        let compiled: LuaLibrary
        let text: [UInt8]
        /// The lowercased names of its functions, in their order.
        fileprivate let keys: [String]
        fileprivate let size: Int
        fileprivate let digest: UInt64

        /// The minimum time that is charged for loading a library with this text.
        static func microseconds(toLoad text: [UInt8]) -> Int { 1000 + text.count / 4 }

        /// Loads a library for a command that has been charged ``microseconds(toLoad:)``.
        init(_ text: [UInt8], in engine: inout ScriptEngine) throws(KVError) {
            let machine: ScriptMachine = engine.preparedMachine()
            self = try engine.compile(prepaid: Self.microseconds(toLoad: text)) {
                meter throws(KVError) in
                try Library(text, on: machine, meter: &meter)
            }
        }

        private init(_ text: [UInt8], on machine: ScriptMachine, meter: inout CompileMeter)
            throws(KVError)
        {
            guard text.count <= ScriptCache.longestText else {
                throw .libraryTooLong(machine.lua.revision)
            }
            do throws(LuaSyntaxError) {
                compiled = try LuaLibrary(text, on: &machine.lua, meter: &meter)
            } catch {
                throw KVError(text: error.message, isLimit: error.isLimit)
            }
            self.text = text
            keys = compiled.functions.map { $0.name.lowercased() }
            size = compiled.functions.reduce(text.count) {
                $0 + FunctionLibraries.overhead + $1.name.utf8.count + ($1.description?.count ?? 0)
            }
            digest = unsafe text.withUnsafeBytes { unsafe ValueDigest(ByteView($0)).rawValue }
        }

        /// Compiles a library from a snapshot, which does not record the Lua revision that accepted it.
        ///
        /// The original revision is tried last, because it allows the most work.
        fileprivate init(restoring text: [UInt8], on machine: ScriptMachine) throws(KVError) {
            var meter: CompileMeter = CompileMeter()
            for hasLibraries in [true, false] {
                machine.use(.boundedCompilation, hasRedis8Libraries: hasLibraries)
                if let library = try? Library(text, on: machine, meter: &meter) {
                    self = library
                    return
                }
            }
            machine.use(.original, hasRedis8Libraries: false)
            self = try Library(text, on: machine, meter: &meter)
        }
    }

    /// The libraries, sorted by name.
    private(set) var all: [Library] = []
    /// The functions by lowercased name.
    private var functions: [String: (LuaLibrary.Function, of: LuaLibrary)] = [:]
    private(set) var size = 0
    /// The sum of the digests of all libraries; 0 if there is none.
    private(set) var digest: UInt64 = 0

    /// The limit on the total size of all texts, names and descriptions, with ``overhead`` for each function.
    static let mostBytes = 4 << 20
    private static let overhead = 1 << 10

    init() {}

    var functionCount: Int { functions.count }

    func function(named name: String) -> (LuaLibrary.Function, of: LuaLibrary)? {
        functions[name] ?? functions[name.lowercased()]
    }

    func library(named name: String) -> Library? {
        all[position(of: name)...].first.flatMap { $0.compiled.name == name ? $0 : nil }
    }

    private func position(of name: String) -> Int { all.partitionPoint { $0.compiled.name < name } }

    /// Adds a library. If it throws, nothing has changed.
    mutating func add(_ library: Library, mayReplace: Bool, in revision: LuaRevision)
        throws(KVError)
    {
        let name = library.compiled.name
        let place: Int = position(of: name)
        let old: Library? = self.library(named: name)
        guard old == nil || mayReplace else {
            throw KVError("ERR Library '\(name)' already exists")
        }
        var taken: Set<String> = Set(minimumCapacity: library.keys.count)
        for (function, key) in zip(library.compiled.functions, library.keys) {
            guard taken.insert(key).inserted, functions[key]?.of.name ?? name == name else {
                throw KVError("ERR Function \(function.name) already exists")
            }
        }
        guard size - (old?.size ?? 0) + library.size <= Self.mostBytes else {
            throw .librariesFull(limit: Self.mostBytes, revision)
        }
        if old != nil { _ = remove(name) }
        all.insert(library, at: place)
        for (function, key) in zip(library.compiled.functions, library.keys) {
            functions[key] = (function, library.compiled)
        }
        size += library.size
        digest &+= library.digest
    }

    /// - Returns: Whether there was such a library.
    mutating func remove(_ name: String) -> Bool {
        guard self.library(named: name) != nil else { return false }
        let library: Library = all.remove(at: position(of: name))
        for key in library.keys { functions[key] = nil }
        size -= library.size
        digest &-= library.digest
        return true
    }

    /// Writes the number of libraries in 4 bytes, and then their texts.
    func write(to writer: inout ByteWriter) {
        writer.write(UInt32(all.count))
        for library in all { writer.write(counted: library.text) }
    }

    /// - Parameter known: Libraries that were restored earlier. Their texts are not compiled again.
    init(restoring reader: inout ByteReader, secret: PlaceSecret, reusing known: [Library] = [])
        throws(DecodingFailure)
    {
        let machine = ScriptMachine(secret: secret)
        // The dictionary is never iterated, so its order does not matter.
        var compiled: [[UInt8]: Library] = [:]
        for library in known { compiled[library.text] = library }
        for _ in 0..<(try reader.read(UInt32.self)) {
            let start = reader.position
            let text = try reader.readCounted()
            do throws(KVError) {
                let library: Library
                if let same = compiled[text] {
                    library = same
                } else {
                    library = try Library(restoring: text, on: machine)
                }
                try add(library, mayReplace: false, in: .boundedWork)
            } catch {
                throw DecodingFailure("a library, not one with \(error.message)", at: start)
            }
        }
    }
}
