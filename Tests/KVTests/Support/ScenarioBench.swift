// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft

@testable import KVStateMachine

/// A store with data for ``CommandScenarios``, which gets the same data again before each of them.
final class ScenarioBench {
    struct Size {
        /// How many elements each collection has.
        let count: Int
        /// How many bytes most of their names are padded with.
        var padding = 0

        static let factor = testSize(quick: 1, full: 3)
    }

    static let script = "return redis.pcall(unpack(ARGV))"

    let bench: StoreBench
    private let size: Size
    /// The elements. The first are named like options.
    private let names: [String]
    private var sha = ""

    /// The database that keeps the data. Scenarios get copies.
    private static let original: UInt8 = 15
    private static let keys = "str num hll list set half hash wide timed zset geo stream doc filter"
        .split(
            separator: " ")
    private static let oddNames = ["CH", "NX", "INCR", "", "LEFT", "STREAMS", "COUNT", "*", "-1"]

    init(_ size: Size, stepsAtOnce: Int, on bench: StoreBench = StoreBench()) throws {
        self.bench = bench
        self.size = size
        let padding = String(repeating: "x", count: size.padding)
        names = Self.oddNames + (Self.oddNames.count..<size.count).map { "\(padding)\($0)" }
        bench.store.lookups.stepsAtOnce = stepsAtOnce
        if case .bytes(let digest) = try run("SCRIPT LOAD {script}") {
            sha = String(decoding: digest, as: UTF8.self)
        }
        let library = """
            #!lua name=scenarios
            local function call(_, words) return redis.pcall(unpack(words)) end
            redis.register_function('call', call)
            redis.register_function{function_name = 'read', callback = call, flags = {'no-writes'}}
            """
        try bench.run("FUNCTION LOAD", library.bytes)
    }

    /// Gives a database the data for a scenario, and empties the others that scenarios use.
    /// - Returns: The words of the scenario's command.
    func prepare(_ scenario: String, in database: UInt8 = 0) throws -> [[UInt8]] {
        for number: UInt8 in 0...2 { try run("FLUSHDB", in: number) }
        for key in Self.keys where scenario.contains(" \(key)") {
            if try run("EXISTS \(key)", in: Self.original) == .integer(0) { try furnish(key) }
            try run("COPY \(key) \(key) DB \(database)", in: Self.original)
        }
        try run("SET other value", in: database)
        if scenario.contains("keys") { try run("MSET {pairs}", in: database) }
        if scenario.contains("{singles}") {
            for (number, name) in names.enumerated() {
                let member = number % 2 == 0 ? name : "other"
                let words = ["SADD", "single\(number)", member].map(\.bytes)
                _ = bench.apply(try KVCommand(words, database: database))
            }
        }
        while bench.store.hasLeftovers { _ = bench.store.proceed(1000) }
        _ = bench.store.lookups.takeHandledSteps()
        var words = words(scenario)
        // `{dump}` is the payload of the command's key.
        if let index = words.firstIndex(of: "{dump}".bytes),
            case .bytes(let payload) = bench.store.answer(
                try KVCommand(["DUMP".bytes, words[1]], database: Self.original))
        {
            words[index] = payload
        }
        return words
    }

    private func furnish(_ key: Substring) throws {
        let lines =
            switch key {
            case "str": ["SETRANGE str 20000 x"]
            case "num": ["SET num 1 EX 99"]
            case "hll": ["PFADD hll a b"]
            case "list": ["RPUSH list {names}"]
            case "set": ["SADD set {names}"]
            case "half": ["SADD half {every-other}"]
            case "hash": ["HSET hash {doubles}"]
            case "wide": ["HSET wide {filler} {doubles}"]
            case "timed": ["HSET timed {filler}", "HSETEX timed EX 99 FIELDS {n} {doubles}"]
            case "zset": ["ZADD zset {scored}"]
            case "doc": ["JSON.SET doc $ {document}"]
            case "filter": ["BF.INSERT filter CAPACITY 20000 ITEMS {names}"]
            case "geo": ["GEOADD geo {places}", "GEOADD geo 2 2 {last}"]
            default:
                (1...size.count).map { "XADD stream \($0) field {last}" } + [
                    "XGROUP CREATE stream g 0", "XGROUP CREATE stream fresh 0",
                    "XREADGROUP GROUP g a COUNT {n} STREAMS stream >",
                    "XCLAIM stream g b 0 {some-ids} JUSTID",
                ]
            }
        for line in lines { try run(line, in: Self.original) }
    }

    @discardableResult
    private func run(_ line: String, in database: UInt8 = 0) throws -> KVReply {
        let reply = bench.apply(try KVCommand(words(line), database: database))
        if case .error(let error) = reply { throw error }
        return reply
    }

    func words(_ line: String) -> [[UInt8]] {
        line.split(separator: " ").flatMap(expand).map(\.bytes)
    }

    private func expand(_ word: Substring) -> [String] {
        let numbers = 0..<size.count
        return switch word {
        case "+keys": []
        case "{n}": ["\(size.count)"]
        case "-{n}": ["-\(size.count)"]
        case "{n+1}": ["\(size.count + 1)"]
        case "{n-1}": ["\(size.count - 1)"]
        case "{last}": [names[size.count - 1]]
        case "{script}": [Self.script]
        case "{sha}": [sha]
        case "{names}": names
        case "{every-other}": numbers.filter { $0 % 2 == 0 }.map { names[$0] }
        case "{doubles}": names.flatMap { [$0, $0] }
        case "{filler}": (0...SmallHash.maximumFields).flatMap { ["filler\($0)", ""] }
        case "{scored}": numbers.flatMap { ["\($0 / 2)", names[$0]] }
        case "{places}": numbers.flatMap { ["1.\($0 % 50)", "1.\($0 % 7)", names[$0]] }
        case "{keys}": numbers.map { "k\($0)" }
        case "{missing}": numbers.map { "missing\($0)" }
        case "{singles}": numbers.map { "single\($0)" }
        case "{pairs}": numbers.flatMap { ["k\($0)", names[$0]] }
        case "{new-pairs}": numbers.flatMap { ["new\($0)", names[$0]] }
        case "{numbers}": numbers.map { "\($0)" }
        case "{triples}": numbers.flatMap { ["new\($0)", "$", "\"\(names[$0])\""] }
        case "{deletions}": ["{" + names.map { "\"\($0)\":null" }.joined(separator: ",") + "}"]
        case "{document}":
            [
                #"{"list":["#
                    + numbers.map { #"{"n":\#($0),"on":true,"name":"\#(names[$0])"}"# }.joined(
                        separator: ",")
                    + #"],"map":{"# + names.map { #""\#($0)":"\#($0)""# }.joined(separator: ",")
                    + "}}"
            ]
        case "{ids}": numbers.map { "\($0 + 1)" }
        case "{some-ids}": numbers.filter { $0 % 5 == 0 }.map { "\($0 + 1)" }
        case "{options}": numbers.map { _ in "CH" }
        case "{limits}": numbers.flatMap { _ in ["LIMIT", "0", "-1"] }
        default: [String(word)]
        }
    }
}

extension CommandScenarios {
    /// The groups of commands that the store carries out.
    static let groups = Set(all.compactMap { command(of: $0)?.spec.group.rawValue }).sorted()

    static func command(of scenario: String) -> CommandID? { CommandID(named: scenario.words[0]) }

    static func inGroup(_ group: String) -> [(line: String, command: CommandID)] {
        all.compactMap { line in command(of: line).map { (line, $0) } }
            .filter { $0.command.spec.group.rawValue == group }
    }
}
