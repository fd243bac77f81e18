// SPDX-License-Identifier: Apache-2.0

import Foundation
import Fuzzing
import Raft
import SwiftRaftLua
import Testing

@testable import KVStateMachine

struct LimitErrorTests {
    /// A place in the sources that creates an error.
    struct Definition {
        let file: String
        /// The source text of the arguments.
        let arguments: String

        var isLimit: Bool {
            ["limit:", "\"TOOLARGE ", ".restricted"].contains { arguments.contains($0) }
        }

        /// True if the error speaks of a bound or of something that kvd lacks.
        var soundsLikeLimit: Bool {
            let words = """
                OOM |BUSY |exceed|at most|more than|too many|too long|too large|too big|too much|too expensive|\
                the limit|not support|supports only|not available|sharded|across groups|maximum|.most|Limits.
                """
            return words.split(separator: "|").contains { arguments.contains($0) }
        }

        static func all() throws -> [Definition] {
            let sources = URL(filePath: #filePath).appending(path: "../../../../Sources")
                .standardized
            return try ["KVStateMachine", "Engines/Documents", "Engines/Search"].flatMap { folder in
                let root = sources.appending(path: folder).path
                return try FileManager.default.subpathsOfDirectory(atPath: root)
                    .filter { $0.hasSuffix(".swift") && !$0.hasPrefix("Deprecated") }
                    .flatMap { file in
                        find(in: Array(try Data(contentsOf: URL(filePath: root + "/" + file))))
                            .map { Definition(file: file, arguments: $0) }
                    }
            }
        }

        /// The arguments of calls such as `KVError(…)`, `SearchError(…)` and `scanner.error(…)`, if they have a text.
        private static func find(in source: [UInt8]) -> [String] {
            let (name, open, close) = ("rror".bytes, UInt8(ascii: "("), UInt8(ascii: ")"))
            var (found, index): ([String], Int) = ([], name.count)
            while index < source.count {
                defer { index += 1 }
                guard source[index] == open, source[index - 1] == name[3],
                    source[index - name.count..<index].elementsEqual(name)
                else { continue }
                var depth = 0
                let arguments = source[index...].prefix {
                    depth += $0 == open ? 1 : $0 == close ? -1 : 0
                    return depth > 0
                }
                if arguments.contains(UInt8(ascii: "\"")) {
                    found.append(String(decoding: arguments, as: UTF8.self))
                }
            }
            return found
        }
    }

    /// Errors that sound like limits, but that Redis has too, or that no command in a transaction or script can get.
    private static let exceptions = [
        "OOM allow-oom flag", "or disks are full", "NOTBUSY ", "has too many arguments",
        "not supported in combination", "u64 is not supported", "FT.ALTER supports only",
        "result needs more than 64 bits", "[minimum maximum]",
        // The command has run.
        "REPLYGONE ",
        // The whole request is refused.
        "TRYAGAIN ", "OUTOFWINDOW ", "LOADING ",
    ]

    @Test(.slow) func `every error that speaks of a limit has the type of one`() throws {
        let all = try Definition.all()
        #expect(all.count > 400 && all.count(where: \.isLimit) > 80)
        let unmarked = all.filter { $0.soundsLikeLimit && !$0.isLimit }
        for error in unmarked {
            #expect(
                Self.exceptions.contains { error.arguments.contains($0) },
                "\(error.file): create \(error.arguments) with init(limit:), or list it as an exception"
            )
        }
        for text in Self.exceptions {
            #expect(unmarked.contains { $0.arguments.contains(text) }, "\(text) is obsolete")
        }
    }

    @Test(.slow, arguments: CommandScenarios.groups)
    func `above the data limit, a transaction with any command runs whole or not at all`(
        group: String
    ) throws {
        let scenarios = try ScenarioBench(.init(count: 12), stepsAtOnce: 256)
        let (kv, push) = (scenarios.bench, try KVCommand.line("RPUSH orders o"))
        kv.store.limits.margin = 0
        for (line, id) in CommandScenarios.inGroup(group) where !id.spec.isInternal {
            kv.store.limits.data = 0
            let command = try KVCommand(scenarios.prepare(line))
            kv.store.limits.data = 1
            let reply = kv.apply(KVCommand(atomically: [push, command]))
            #expect(reply.isRollback || !id.expands || id.isScript, "\(line)")
            #expect(reply.elements.last?.text?.hasPrefix("OOM") != true, "\(line)")
            if reply.isRollback { #expect(try kv.exists("orders") == .integer(0), "\(line)") }
        }
    }

    @Test(
        arguments: ["INCRBYFLOAT balance -10", "HINCRBYFLOAT account balance -10"],
        [16, 17] as [UInt32])
    func `from version 17 on, the data limit undoes a transaction of simple writes`(
        debit: String, version: UInt32
    ) throws {
        let kv = StoreBench()
        (kv.version, kv.store.limits.margin) = (MachineVersion(version), 0)
        try kv.run("KV.DATALIMIT 10")
        #expect(kv.apply(try .multi("RPUSH orders o", debit)).isRollback == (version == 17))
        #expect(try kv.exists("orders") == .integer(version == 17 ? 0 : 1))
    }

    @Test(
        arguments: [
            "'BF.RESERVE', 'f', '1e-30', '1000000000'", "'JSON.SET', 'j', '$', '1', 'FPHA', 'FP16'",
            "'JSON.GET', 'j', '$[?(@=~\"' .. ('('):rep(99) .. 'a' .. (')'):rep(99) .. '\")]'",
            "'FT.SEARCH', 'i', '%' .. ('a'):rep(300) .. '%'",
            "'FT.SEARCH', 'i', '*', 'INFIELDS', '2000'",
        ], [16, 17] as [UInt32])
    func `from version 17 on, a limit undoes a script whatever its text`(
        call: String, version: UInt32
    ) throws {
        let kv = StoreBench()
        kv.version = MachineVersion(version)
        try kv.run("FT.CREATE i SCHEMA t TEXT")
        try kv.run("JSON.SET j $ [1]")
        let reply = try kv.script("redis.call('SET', 'k', 1) redis.call(\(call))")
        #expect(reply.isError && reply.isRollback == (version == 17), "\(reply)")
        #expect(try kv.exists("k") == .integer(version == 17 ? 0 : 1))
    }

    @Test(.slow) func `a limit that stops a command halfway undoes the transaction`() throws {
        let kv = StoreBench()
        // Each item adds a layer, until the layers have too many hashes.
        try kv.run("BF.RESERVE f 1e-280 1 EXPANSION 1")
        let items = (0..<120).map(String.init).joined(separator: " ")
        let reply = kv.apply(try .multi("SET k 1", "BF.MADD f " + items))
        #expect(reply.isRollback, "\(reply)")
        #expect(try kv.exists("k") == .integer(0))
    }

    @Test func `an error that only repeats the text of a limit undoes nothing`() throws {
        let kv = StoreBench()
        let script = try KVCommand.script(
            "return {err = '\(KVError.transactionOutOfSteps(.largeScripts).message)'}", keys: "k")
        #expect(
            kv.apply(KVCommand(atomically: [try .line("SET k 1"), script])).elements.count == 2)
    }

    @Test func `an error equals the one that is decoded from it, and takes no more room`() throws {
        let reply = KVReply.error(.outOfMemory)
        #expect(try Set([reply, [UInt8].wire(reply).fromWire(KVReply.self)]).count == 1)
        #expect(MemoryLayout<KVReply>.stride == 16)
    }
}
