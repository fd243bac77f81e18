// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// Derives calls from the syntax in the command table: every option of a command, with each argument in turn at its boundaries.
enum BoundaryCommands {
    static let lastID = "\(UInt64.max)-\(UInt64.max)"
    static let types = ["string", "list", "set", "hash", "sorted-set", "stream"]

    /// For each type, a small value (0), a large one (1), and one whose own numbers are at their limits (2).
    static let furnishing: [[[UInt8]]] =
        CommandFuzzer.furnishing
            + """
            SET string2 \(Int64.min) PXAT \(Int64.max)
            RPUSH list2 \(Int64.min) inf -inf 1e308
            SADD set2 \(Int64.min) \(Int64.max) 1
            HSETEX hash2 PXAT \(1 << 46 - 1) FIELDS 1 1 \(Int64.max)
            ZADD sorted-set2 inf 1 -inf 0 1e308 2 -1 3 18014398509481982 4
            XADD stream2 1-1 a 1
            XADD stream2 \(lastID) a 1
            XSETID stream2 \(lastID) ENTRIESADDED \(Int64.max) MAXDELETEDID \(lastID)
            XGROUP CREATE stream2 a 0 ENTRIESREAD \(Int64.max)
            XCLAIM stream2 a a 0 1-1 \(lastID) FORCE TIME 0 RETRYCOUNT \(Int64.max)
            XNACK stream2 a FATAL IDS 1 1-1
            XIDMPRECORD stream2 1 1 \(lastID)
            """.split(separator: "\n").map { String($0).words }

    /// For each collection type, a value (3) that is stored on disk in several parts.
    static let longValues: [[[UInt8]]] = {
        let names: [String] = (0..<40).map {
            "\($0)" + String(repeating: "x", count: $0 < 3 ? 0 : 900)
        }
        let pairs: String = names.enumerated().map { "\($0) \($1)" }.joined(separator: " ")
        var lines: [String] = ["RPUSH list", "SADD set", "HSET hash", "ZADD sorted-set"].map {
            "\($0)3 \(pairs)"
        }
        lines += names.enumerated().map { "XADD stream3 \($0)-1 a \($1)" }
        lines += ["XGROUP CREATE stream3 a 0", "XREADGROUP GROUP a a COUNT 20 STREAMS stream3 >"]
        return lines.map(\.words)
    }()

    private static let integers: [Int64] = [
        .min, -Int64.max, -0x4000_0000_0000_0000, -1, 0, 0x8000_0000, 0x1_0000_0000,
        0x4000_0000_0000_0000,
        Int64.max / 1000, Int64.max / 16, Int64.max - 1, .max,
    ]
    private static let others: [String] = [
        "\(UInt64.max)", "#\(Int64.max)", "inf", "-inf", "nan", "1.7e308", "-1.7e308", "5e-324",
        "180", "-85.05112878", "",
    ]
    private static let numbers: [String] = integers.map(\.description) + others
    private static let ends = ["-", "+", "(", "[", "(inf", "(-inf"]
    private static let ids =
        ["-", "+", "$", ">", "*", "0-0", "(0-0", "1-\(UInt64.max)", "\(UInt64.max)-*"]
        + [lastID, "(" + lastID]
    /// The lengths at which encodings change, and patterns that are cut off.
    private static let texts =
        [0, 251, 255, 65535, 65536].map { String(repeating: "x", count: $0) } + ["*[^a-", "*\\"]

    /// The calls of a command on the keys with a number.
    static func calls(of spec: CommandSpec, onKeys number: Int) -> [[String]] {
        let ownTypes = spec.group == .generic ? types : [spec.group.rawValue]
        var (calls, seen): ([[String]], Set<[String]>) = ([], [])
        for form in spec.forms {
            for names in variants(of: form.syntax.parts) {
                for type in ownTypes {
                    let usual = names.map { value(of: $0, key: "\(type)\(number)", spec.group) }
                    calls += (0...usual.count).map { form.name + usual.prefix($0) }
                    for (index, name) in names.enumerated() where name != name.uppercased() {
                        for value in boundaries(of: name, number, spec.group) {
                            calls.append(form.name + usual[..<index] + [value])
                            calls[calls.count - 1] += usual[(index + 1)...]
                        }
                    }
                    calls += ["\(Int64.min)", "\(Int64.max)"].map { limit in
                        form.name + usual.map { $0 == "1" ? limit : $0 }
                    }
                }
            }
        }
        return calls.filter { seen.insert($0).inserted }
    }

    /// The required arguments alone, then with each option, and then with all options.
    private static func variants(of parts: [CommandSyntax.Part]) -> [[String]] {
        let choices: [[[String]]] = parts.map { part in
            switch part {
            case .word("..."): [[]]
            case .word(let names): names.split(separator: "|").map { [String($0)] }
            case .choice(let alternatives, let isOptional):
                (isOptional ? [[]] : []) + alternatives.flatMap(variants)
            }
        }
        var all = [choices.flatMap { $0[0] }]
        for (index, options) in choices.enumerated() {
            all += options.dropFirst().map { option in
                choices.indices.flatMap { $0 == index ? option : choices[$0][0] }
            }
        }
        let full = choices.flatMap { $0[$0.count - 1] }
        return all.contains(full) ? all : all + [full]
    }

    private static func value(of name: String, key: String, _ group: CommandSpec.Group) -> String {
        switch name {
        case name.uppercased(): name
        case "key", "source", "destination", "new-key": key
        case "group", "consumer", "function", "library": "a"
        case "id", "last-id": "1-1"
        case "end" where group == .stream: "+"
        case "type" where group == .string: "i64"
        case "start", "cursor", "min-idle-milliseconds": "0"
        case "vertex-count": "3"
        case "script": "return 1"
        case "pattern": "*"
        default: "1"
        }
    }

    private static func boundaries(of name: String, _ number: Int, _ group: CommandSpec.Group)
        -> [String]
    {
        switch name {
        case "key", "source", "destination", "new-key":
            types.map { "\($0)\(number)" } + texts[3...4] + [""]
        case "value", "field", "member", "element", "pivot", "group", "consumer", "pattern",
            "producer", "idempotent-id", "channel", "message", "name":
            texts
        case "id", "last-id", "start", "stop", "end", "threshold", "min", "max":
            numbers + (group == .stream ? ids : ends)
        default: numbers
        }
    }
}
