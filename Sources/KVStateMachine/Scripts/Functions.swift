// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftLua

enum FunctionCommands: CommandFamily {
    static let all: [CommandSpec] = [
        ScriptCommands.run(
            305, "fcall", since: "7.0.0", "Call a function",
            syntax: "function key-count [key ...] [argument ...]",
            from: .functions, registered),
        ScriptCommands.run(
            306, "fcall_ro", mayWrite: false, since: "7.0.0",
            "Call a function that has the flag no-writes",
            syntax: "function key-count [key ...] [argument ...]", from: .functions,
            registered
        ),
        .longStoreWrite(
            307, "function", -2, .noscript, .scripting, since: "7.0.0",
            "Manage function libraries",
            syntax: """
                LOAD [REPLACE] code
                LIST [LIBRARYNAME pattern] [WITHCODE]
                STATS
                DELETE library
                FLUSH [ASYNC | SYNC]
                DUMP
                RESTORE payload [FLUSH | APPEND | REPLACE]
                """,
            keys: .none,
            complexity: "O(N) where N is the length of the text or the number of functions.",
            from: .functions,
            check: { call throws(KVError) in
                if try FunctionTransfer.work(for: call) == nil { _ = try FunctionRequest(&call) }
                return .values
            }
        ) { store, call throws(KVError) in
            if store.semantics.has(.redis8Commands), let work = try FunctionTransfer.work(for: call)
            {
                return work
            }
            return FunctionWork(request: try FunctionRequest(&call))
        }
        .containing(
            .init("help", 2, "loading stale", .scripting, from: .redis8Scripting),
            .init(
                "load", -3, "write denyoom noscript", [.scripting, .write],
                tips: [.toAllShards, .allSucceed]),
            .init(
                "delete", 3, "write noscript", [.scripting, .write],
                tips: [.toAllShards, .allSucceed]),
            .init(
                "flush", -2, "write noscript", [.scripting, .write],
                tips: [.toAllShards, .allSucceed]),
            .init(
                "restore", -3, "write denyoom noscript", [.scripting, .write],
                tips: [.toAllShards, .allSucceed], from: .redis8Scripting),
            .init("list", -2, "noscript", .scripting, tips: [.unordered]),
            .init(
                "stats", 2, "noscript allow_busy", .scripting,
                tips: [.varies, .toAllShards, .specialResponse]),
            .init(
                "kill", 2, "noscript allow_busy", .scripting, tips: [.toAllShards, .oneSucceeds]),
            .init("dump", 2, "noscript", .scripting, from: .redis8Scripting)
        ),
    ]

    private static let registered: ScriptCommands.Find = { store, name throws(KVError) in
        guard let (function, library) = store.scripting.libraries.function(named: name.text) else {
            throw KVError("ERR Function not found")
        }
        return .function(function, of: library)
    }
}

/// Runs a `FUNCTION` subcommand in a slice of its own, and charges it like a script.
///
/// Even a short request can take a millisecond.
private struct FunctionWork: StoreWork {
    let request: FunctionRequest
    var hasWaited = false

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        // A caller that passes `.max` steps wants the command to finish without a pause.
        guard hasWaited || steps == .max else {
            hasWaited = true
            return nil
        }
        do throws(KVError) {
            try store.scripting.charge(
                microseconds: request.microseconds(with: store.scripting.libraries))
            return try request.carryOut(on: &store)
        } catch {
            return .error(error)
        }
    }
}

private enum FunctionRequest {
    case load([UInt8], mayReplace: Bool)
    case delete(String)
    case flush
    case list(pattern: [UInt8]?, withCode: Bool)
    case statistics

    init(_ call: inout CommandCall) throws(KVError) {
        guard call.arguments.count <= ScriptCache.longestText + 64 else { throw .scriptTooLong }
        let word = call.next().text
        switch word.lowercased() {
        case "load" where !call.isEmpty:
            let mayReplace = call.count > 1 && call.take("REPLACE")
            while call.semantics.has(.release4Replies), call.has(2), call.take("REPLACE") {}
            let text = call.next()
            guard call.isEmpty else { throw KVError("ERR Unknown option given: \(text.text)") }
            self = .load(text.bytes, mayReplace: mayReplace)
        case "delete" where call.count == 1: self = .delete(call.next().text)
        case "flush" where call.has(2) && call.semantics.has(.release4Replies):
            throw KVError(
                "ERR unknown subcommand or wrong number of arguments for '\(word)'. Try FUNCTION HELP."
            )
        case "flush":
            guard call.isEmpty || call.take("ASYNC") || call.take("SYNC"), call.isEmpty else {
                throw KVError("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
            }
            self = .flush
        case "list":
            let isCodeFirst = call.take("WITHCODE")
            let hasPattern = call.take("LIBRARYNAME")
            if hasPattern, call.isEmpty { throw KVError("ERR library name argument was not given") }
            let pattern = hasPattern ? call.next().bytes : nil
            self = .list(pattern: pattern, withCode: isCodeFirst || call.take("WITHCODE"))
            guard call.isEmpty else { throw KVError("ERR Unknown argument \(call.next().text)") }
        case "stats" where call.isEmpty: self = .statistics
        case "kill" where call.isEmpty: throw .noScriptRuns
        case "load", "delete", "stats", "kill":
            throw KVError(
                "ERR wrong number of arguments for 'function|\(word.lowercased())' command")
        case _:
            throw KVError(
                "ERR unknown subcommand '\(word)'. Try FUNCTION "
                    + (call.semantics.has(.release4Replies)
                        ? "HELP." : "LOAD, LIST, STATS, DELETE or FLUSH.")
            )
        }
    }

    /// The estimated running time of the request.
    func microseconds(with libraries: FunctionLibraries) -> Int {
        switch self {
        case .load(let text, _): FunctionLibraries.Library.microseconds(toLoad: text)
        case .list: 100 + libraries.size / 64
        case .delete, .flush, .statistics: 100
        }
    }

    func carryOut(on store: inout KVStore) throws(KVError) -> KVReply {
        switch self {
        case .load(let text, let mayReplace):
            let library = try FunctionLibraries.Library(text, in: &store.scripting)
            // Cluster clients send the command to every node.
            let isRepeat: Bool =
                store.isSharded
                && store.scripting.libraries.library(named: library.compiled.name)?.text == text
            try store.scripting.libraries.add(
                library, mayReplace: mayReplace || isRepeat, in: store.scripting.revision)
            return .bytes(Array(library.compiled.name.utf8))
        case .delete(let name):
            guard store.scripting.libraries.remove(name) || store.isSharded else {
                throw KVError("ERR Library not found")
            }
            return .ok
        case .flush:
            store.scripting.libraries = FunctionLibraries()
            return .ok
        case .list(let pattern, let withCode):
            return try Self.list(matching: pattern, withCode: withCode, in: store)
        case .statistics: return Self.statistics(of: store.scripting.libraries)
        }
    }

    static func list(matching pattern: [UInt8]?, withCode: Bool, in store: borrowing KVStore)
        throws(KVError) -> KVReply
    {
        .array(
            try choose(
                store.scripting.libraries.all, by: pattern ?? Array("*".utf8),
                in: store.scripting.revision
            ).map { describe($0, withCode: withCode) })
    }

    static func statistics(of libraries: FunctionLibraries) -> KVReply {
        let counts: KVReply = .fields([
            ("libraries_count", .integer(Int64(libraries.all.count))),
            ("functions_count", .integer(Int64(libraries.functionCount))),
        ])
        return .fields([("running_script", .null), ("engines", .fields([("LUA", counts)]))])
    }

    private static func choose(
        _ libraries: [FunctionLibraries.Library], by pattern: [UInt8], in revision: LuaRevision
    ) throws(KVError) -> [FunctionLibraries.Library] {
        let letters = libraries.reduce(0) { $0 + $1.compiled.name.utf8.count }
        guard letters * pattern.count <= 4 << 20 else {
            throw .libraryPatternTooLong(revision)
        }
        return libraries.filter { GlobPattern.matches($0.compiled.name, pattern) }
    }

    private static func describe(_ library: FunctionLibraries.Library, withCode: Bool) -> KVReply {
        let functions = library.compiled.functions.map { function in
            KVReply.fields([
                ("name", .bytes(Array(function.name.utf8))),
                ("description", function.description.map(KVReply.bytes) ?? .null),
                ("flags", .grouped(function.flags.words.map { .bytes(Array($0.utf8)) }, .set)),
            ])
        }
        let fields: [(String, KVReply)] = [
            ("library_name", .bytes(Array(library.compiled.name.utf8))),
            ("engine", .bytes(Array("LUA".utf8))), ("functions", .array(functions)),
        ]
        return .fields(withCode ? fields + [("library_code", .bytes(library.text))] : fields)
    }
}

extension KVStore {
    /// Answers `FUNCTION LIST`, `FUNCTION STATS` or `FUNCTION DUMP` outside the log.
    /// - Parameter arguments: In their log format.
    package func describeFunctions(_ command: CommandID, arguments: [UInt8]) -> KVReply {
        unsafe arguments.withUnsafeBytes { bytes -> KVReply in
            var call: CommandCall = unsafe CommandCall(command, ByteView(bytes), now: 0)
            (call.isLogged, call.semantics) = (false, semantics)
            do throws(KVError) {
                return try describeFunctions(&call)
            } catch {
                return .error(error)
            }
        }
    }

    private func describeFunctions(_ call: inout CommandCall) throws(KVError) -> KVReply {
        if try FunctionTransfer.isDump(call) { return FunctionTransfer.dump(scripting.libraries) }
        switch try FunctionRequest(&call) {
        case .list(let pattern, let withCode):
            return try FunctionRequest.list(matching: pattern, withCode: withCode, in: self)
        case .statistics: return FunctionRequest.statistics(of: scripting.libraries)
        case .load, .delete, .flush: throw .syntax
        }
    }
}

extension KVReply {
    fileprivate static func fields(_ fields: [(String, KVReply)]) -> KVReply {
        .grouped(fields.flatMap { [.bytes(Array($0.utf8)), $1] }, .map)
    }
}
