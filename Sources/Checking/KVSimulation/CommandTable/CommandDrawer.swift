// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Draws commands by their syntax in the command table, so that a new command needs no entry here.
struct CommandDrawer {
    /// The commands that clients can have the store execute.
    static let commands: [CommandID] = CommandID.all.filter {
        $0.spec.isListed && [.read, .write].contains($0.kind)
            && !$0.spec.flags.words.map(\.description).contains("admin")
    }
    /// Flushes and deleted definitions would disturb the other clients. A ``CommandStep`` runs the scripts.
    private static let forms: [(id: CommandID, form: CommandForm)] = commands.flatMap { id in
        id.spec.forms.map { (id, $0) }
    }.filter { !$0.0.isScripting && !$0.0.name.hasPrefix("flush") && !$0.1.name.contains("HELP") }
        // A reference store cannot answer it, because it depends on the reads and the health of all members.
        .filter { !$0.1.name.contains("IDLETIME") }

    /// Copies a key through its payload, which is not text.
    static var restoreScript: String {
        "return redis.call('RESTORE', KEYS[1], 0, redis.call('DUMP', KEYS[2]) or '', 'REPLACE')"
    }

    /// Creates the index that drawn commands change.
    static let scratchIndex: [[String]] = [
        ["FT.CREATE", "scratch", "SCHEMA", "n", "TAG", "point", "VECTOR", "FLAT", "6"]
            + ["TYPE", "INT8", "DIM", "1", "DISTANCE_METRIC", "L2"],
        ["FT.ALIASADD", "a", "scratch"],
    ]

    var random: SplitMix64
    var pool: KeyPool = KeyPool()
    /// The key that most commands use for now, and its kind.
    var focus: (key: String, kind: String)?
    /// Whether commands may name other databases.
    var hasDatabases: Bool
    /// The commands of these groups are drawn more often, so that each run goes deep in a few types.
    private let favorites: [CommandSpec.Group]
    private var timeCount: Int = 0

    init(hasDatabases: Bool, random: SplitMix64) {
        var random: SplitMix64 = random
        favorites = (0..<2).map { _ in random.one(of: Self.commands).spec.group }
        (self.hasDatabases, self.random) = (hasDatabases, random)
    }

    /// Draws a command whose arguments the store accepts.
    mutating func draw(where isWanted: (CommandID) -> Bool) -> [String] {
        while true {
            let (id, form): (CommandID, CommandForm) = random.one(of: Self.forms)
            if let focus, kind(for: id) != focus.kind,
                !random.isOne(in: kind(for: id) == nil ? 8 : 100)
            {
                continue
            }
            guard isWanted(id),
                favorites.contains(id.spec.group) || id.spec.keySpecs.count != 1
                    || random.isOne(in: 3)
            else {
                continue
            }
            if id.name == "restore" {
                return ["EVAL", Self.restoreScript, "2", key(for: id), key(for: id)]
            }
            if id.name == "ft.hybrid" {
                return form.name + [
                    "scratch", "SEARCH", "*", "VSIM", "@point", "$v", "PARAMS", "2", "v", "a",
                ]
            }
            for _ in 0..<20 {
                var words: [String] = form.name
                guard expand(form.syntax.parts, of: id, into: &words) else { continue }
                if let place = words.firstIndex(of: "key-count") {
                    words[place] = "\(words[place...].count(where: KeyPool.isKey))"
                }
                if Self.isValid(words, id) { return words }
            }
        }
    }

    private static func isValid(_ words: [String], _ id: CommandID) -> Bool {
        // Otherwise ids would be taken for keys.
        if let place = words.firstIndex(of: "STREAMS"),
            words.count - place - 1 != 2 * words.count(where: KeyPool.isKey)
        {
            return false
        }
        let bytes: [[UInt8]] = words.map { Array($0.utf8) }
        return (try? KVCommand(RadiusStore.rewritten(id, bytes) ?? bytes)) != nil
    }

    /// - Returns: False if it has met an argument that this cluster must not get.
    private mutating func expand(
        _ parts: [CommandSyntax.Part], of id: CommandID, into words: inout [String]
    ) -> Bool {
        for part in parts {
            switch part {
            case .word("..."): if random.isOne(in: 2) { return expand(parts, of: id, into: &words) }
            case .word(let names):
                let name: String = String(random.one(of: names.split(separator: "|")))
                if name == "DD" || name == "database" && !hasDatabases { return false }
                words.append(
                    name == name.uppercased() ? name : argument(name, of: id, after: words))
            case .choice(let alternatives, let isOptional):
                if isOptional, random.isOne(in: 2) { continue }
                guard expand(random.one(of: alternatives), of: id, into: &words) else {
                    return false
                }
            }
        }
        return true
    }

    /// - Returns: nil for a command that takes keys of any type.
    private func kind(for id: CommandID) -> String? {
        guard ![.generic, .server, .transactions].contains(id.spec.group) else { return nil }
        return id.name.hasPrefix("pf")
            ? "hyperloglog" : id.name.hasPrefix("geo") ? "geo" : id.spec.group.rawValue
    }

    private mutating func key(for id: CommandID) -> String {
        let kind: String? = random.isOne(in: 40) ? nil : kind(for: id)
        if let focus, kind ?? focus.kind == focus.kind, !random.isOne(in: 3) { return focus.key }
        return pool.key(kind ?? random.one(of: SampleData.kinds), &random)
    }

    private mutating func argument(_ name: String, of id: CommandID, after words: [String])
        -> String
    {
        let isStream: Bool = id.spec.group.rawValue == "stream"
        switch name {
        case "key", "source", "destination", "new-key", "channel", "shardchannel":
            return key(for: id)
        case "group", "consumer", "producer", "alias": return random.one(of: ["a", "a", "a", "b"])
        case "field" where random.isOne(in: 2): return random.one(of: ["n", "tag", "text"])
        case "field", "member", "pivot", "item": return SampleData.name(&random)
        case "error-rate": return random.one(of: ["0.2", "0.01", "1e-9"])
        case "value", "element", "message": return SampleData.value(&random)
        case "key-count": return name
        case "numids", "field-count": return random.one(of: ["1", "1", "2"])
        case "option": return "SORTABLE"
        case "path": return random.one(of: SampleData.paths)
        case "json": return SampleData.json(&random)
        case "pattern":
            return id.name.hasPrefix("sort")
                ? "#"
                : id.spec.group == .generic ? KeyPool.prefix + "*" : random.one(of: ["*", "1*"])
        case "type": return random.one(of: ["u8", "i64", "i1", "list"])
        case "digest": return "0123456789abcdef"
        case "database": return "\(random.one(of: DatabaseRoles.besideCommandTable))"
        case "index" where id.spec.usesIndexes: return "scratch"
        case "radius", "width", "height": return random.one(of: ["1", "200", "900"])
        case "min" where random.isOne(in: 2): return random.one(of: ["-", "-inf", "[1", "(2"])
        case "max" where random.isOne(in: 2): return random.one(of: ["+", "+inf", "[5", "(4"])
        case "id" where id.name == "xadd", "last-id":
            return "\(nextCount())-\(id.name == "xadd" ? "*" : "9")"
        case "id": return SampleData.name(&random) + "-1"
        case "cursor", "min-idle-milliseconds": return "0"
        case "timeout": return "0.001"
        case "milliseconds" where isStream: return words.last == "BLOCK" ? "1" : "0"
        case "seconds" where isStream: return "86400"
        case "seconds", "milliseconds", "unix-seconds", "unix-milliseconds": return time(name)
        case _ where focus != nil && random.isOne(in: 3):
            return random.one(of: ["70", "500", "-1", "-70"])
        case _: return random.one(of: ["0", "1", "1", "2", "2", "3", "30", "-1", "-2"])
        }
    }

    /// Times are past or centuries ahead, and weeks apart. So they compare alike on every clock.
    private mutating func time(_ unit: String) -> String {
        let isAbsolute: Bool = unit.hasPrefix("unix")
        if random.isOne(in: 8) { return isAbsolute ? "1" : "0" }
        let weeks: Int = (isAbsolute ? 200_000 : 10_000) + nextCount() * 7919 % 100_003
        return "\(weeks * 604_800 * (unit.hasSuffix("milliseconds") ? 1000 : 1))"
    }

    private mutating func nextCount() -> Int {
        timeCount += 1
        return timeCount + 150
    }
}
