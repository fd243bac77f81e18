// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// Makes up commands by the syntax in the command table, so that no new one is left out: mostly such as make sense,
/// with numbers from the edges.
struct CommandFuzzer {
    var random: SplitMix64

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    private static let entries = CommandSpec.all.filter(\.isListed).flatMap { spec in
        spec.forms.map { (entry: $0, spec: spec) }
    }

    /// Fill a store with a small and a large value of each type.
    static let furnishing: [[[UInt8]]] = {
        var lines = [
            "SET string0 10 PX 90000", "PFADD string1 a b c", "GEOADD sorted-set2 1 2 a 2 3 b",
        ]
        for (key, count) in [3, 40].enumerated() {
            let names = (0..<count).map {
                $0 < 3 ? "\($0)" : "\($0)" + String(repeating: "x", count: 70)
            }
            let pairs = names.enumerated().map { "\($0) \($1)" }.joined(separator: " ")
            lines += ["RPUSH list", "SADD set", "HSET hash", "ZADD sorted-set"].map {
                "\($0)\(key) \(pairs)"
            }
            lines += names.enumerated().map { "XADD stream\(key) \($0)-1 a \($1)" }
            let items = names.map { #"{"a":\#($0.count),"b":["\#($0)",true,null]}"# }
            lines.append(
                #"JSON.SET json\#(key) $ {"a":1.5,"b":[\#(items.joined(separator: ","))],"c":{"a":"x"}}"#
            )
            lines.append(
                "BF.INSERT bf\(key) CAPACITY \(2 + 5000 * key) ITEMS \(names.joined(separator: " "))"
            )
            lines.append("HPEXPIRE hash\(key) \(500 + 2000 * key) FIELDS 1 1")
            lines += [
                "XGROUP CREATE stream\(key) a 0",
                "XREADGROUP GROUP a a COUNT 2 STREAMS stream\(key) >",
            ]
        }
        return lines.map(\.words) + ["FUNCTION LOAD".words + [library.bytes]]
    }()

    private static let library =
        "#!lua name=a\nredis.register_function('a', function(_, words) return redis.pcall(unpack(words)) end)"
    private static let scripts = [
        "return redis.call(unpack(ARGV))",
        "return cjson.encode({redis.pcall(unpack(ARGV)), math.random(99)})",
        // The clock tells what the command is charged.
        "for i = 1, 3 do redis.pcall(unpack(ARGV)) end return os.clock() * 2e8",
        "while true do redis.pcall(unpack(ARGV)) redis.pcall('INCR', 'turns') end",
    ]
    private static let paths =
        #"$ . $.a a $.b .b $.c $.d $.c.a $.* $..* $..a ..b $.b[0] $.b[-1].b $.b[*].b[0] $.b[1:9:2] $.b[0,0] $..[?(@.a>1)] $..b[?(@=~"x")]"#
        .split(separator: " ").map(String.init)
    private static let documents = [
        "null", "true", "\"x\"", "[]", "{}", "[1,[2]]", #"{"a":null,"d":{"a":[null]}}"#,
        "[\((0..<700).map { "\($0)" }.joined(separator: ","))]",
    ]
    private static let edges =
        """
        9223372036854775807 -9223372036854775808 9223372036854775806 -9223372036854775807 4611686018427387904 \
        18446744073709551615 18446744073709551615-18446744073709551615 9223372036854775 4294967296 -4294967296 \
        0 -0 -1 inf -inf nan 1e308 -1e308 5e-324 0.1 ( [ (inf - + * $ > 0-0 1-* #1 180 85.05112878 300 -300
        """.split(separator: " ").map(String.init) + [
            "", "a\r\nb", String(repeating: "y", count: 300),
        ]

    /// The words of any command.
    mutating func words(where isWanted: (CommandSpec) -> Bool = { _ in true }) -> [[UInt8]] {
        while true {
            let (entry, spec) = pick(Self.entries)
            let emptiesAll = entry.name.contains { $0.hasPrefix("FLUSH") || $0 == "SWAPDB" }
            guard isWanted(spec), !emptiesAll || chance(10) else { continue }
            var words = entry.name + expand(entry.syntax.parts, spec.group)
            if words.count > 1, chance(30) { words.remove(at: pick(Array(1..<words.count))) }
            return words.map(\.bytes)
        }
    }

    /// One that may stand in the log: by itself, called by a script or a function, or a transaction of several.
    mutating func command() -> KVCommand {
        guard chance(20) else { return single().command }
        var transaction = Transaction()
        for _ in 0..<3 {
            let (id, command) = single()
            var writer = ByteWriter()
            command.write(to: &writer)
            transaction.append(id, writer.bytes)
        }
        return KVCommand(transaction)
    }

    private mutating func single() -> (id: CommandID, command: KVCommand) {
        while true {
            var words = words { $0.kind == .read || $0.kind == .write }
            if chance(10) {
                let caller = chance(4) ? ["FCALL", "a", "0"] : ["EVAL", pick(Self.scripts), "0"]
                words = caller.map(\.bytes) + words
            }
            if let id = CommandID(named: words[0]),
                let command = try? KVCommand(words, database: chance(20) ? 1 : 0)
            {
                return (id, command)
            }
        }
    }

    private mutating func expand(_ parts: [CommandSyntax.Part], _ group: CommandSpec.Group)
        -> [String]
    {
        parts.flatMap { part -> [String] in
            switch part {
            case .word("..."): chance(3) ? expand(parts, group) : []
            case .word(let names): [argument(String(pick(names.split(separator: "|"))), group)]
            case .choice(let alternatives, let isOptional):
                isOptional && !chance(3) ? [] : expand(pick(alternatives), group)
            }
        }
    }

    private mutating func argument(_ name: String, _ group: CommandSpec.Group) -> String {
        if name == name.uppercased() { return name }
        switch name {
        case "key", "source", "destination", "new-key":
            let types = ["string", "list", "set", "hash", "sorted-set", "stream", "json", "bf"]
            let type = types.contains(group.rawValue) && !chance(15) ? group.rawValue : pick(types)
            return type + pick(["0", "1", "2"])
        case "group", "consumer", "function", "library", "channel": return pick(["a", "a", "b"])
        case "key-count", "field-count": if !chance(10) { return pick(["1", "2"]) }
        case "error-rate": if !chance(5) { return pick(["0.2", "0.01", "1e-300"]) }
        case "script": return pick(Self.scripts)
        case "path": if !chance(20) { return pick(Self.paths) }
        case "json": if !chance(5) { return pick(Self.documents) }
        case "code": return Self.library
        case "pattern": return pick(["*", "string*", "hash*->1", "#", "[0-2]*", "?\\"])
        case "type": return pick(["u8", "i64", "u63", "i1", "list"])
        case "min", "max": if chance(2) { return pick(["-", "+", "[1", "(2"]) }
        case "id", "last-id": if chance(2) { return pick(["0-1", "1-1", "2-1", "30-1"]) }
        default: break
        }
        return chance(4) ? pick(Self.edges) : pick(["0", "1", "2", "3", "30", "-1", "-2"])
    }

    mutating func pick<Item>(_ items: [Item]) -> Item {
        items[Int.random(in: items.indices, using: &random)]
    }

    /// True once in so many times.
    mutating func chance(_ times: Int) -> Bool { Int.random(in: 0..<times, using: &random) == 0 }
}
