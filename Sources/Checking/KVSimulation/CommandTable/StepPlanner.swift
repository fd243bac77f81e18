// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Chooses the steps of the ``CommandTableClient``.
struct StepPlanner {
    private let reference: ReferenceStore
    private let scriptHash: String
    private let isSharded: Bool
    private var drawer: CommandDrawer
    private var random: SplitMix64
    /// Part of the names of the current indexes; 0 before the first.
    private var indexNumber: Int = 0
    /// The writes that have yet to be undone in this run, the next one last.
    private var notYetUndone: [CommandID] = []

    /// The writes that a script can call in every cluster.
    static let undoableCommands: [CommandID] = CommandDrawer.commands.filter {
        $0.kind == .write && !$0.isScripting && isBatched($0, inScript: true)
            && !["spublish", "move"].contains($0.name)
    }

    static let setup: [CommandStep] = [
        ["SCRIPT", "LOAD", CommandStep.script],
        ["FUNCTION", "LOAD", "REPLACE", CommandStep.library],
    ].map { CommandStep(commands: [$0]) }

    init(_ reference: ReferenceStore, _ profile: SimulationProfile, random: SplitMix64) {
        isSharded = profile.has(.sharding)
        (self.reference, self.random) = (reference, random)
        drawer = CommandDrawer(
            hasDatabases: !isSharded || profile.has(.databases), random: random.split("commands"))
        scriptHash = reference.call(Self.setup[0].commands).first?.outline ?? ""
    }

    /// - Parameter isUpgraded: False while the cluster has an earlier machine version.
    mutating func next(isUpgraded: Bool) -> [CommandStep] {
        if isUpgraded {
            // Only database 0 has indexes.
            if reference.database == 0, random.isOne(in: indexNumber == 0 ? 10 : 100) {
                return replaceIndexes()
            }
            switch random.next(below: 32) {
            case 0, 1: return searches(1)
            case 2: return [changeDocuments()] + searches(2)
            case 3: return expiry() + searches(1)
            case 4, 5, 6, 7: return series()
            case 8, 9, 10: return focusOnKey()
            case 11..<16: return undoNextCommand()
            case _: break
            }
        }
        var step: CommandStep = draw()
        var before: [CommandStep] = step.keys.flatMap { refill($0) }
        // A write of an earlier version costs its keys, and most data should live through the upgrade.
        guard isUpgraded || !step.keys.isEmpty && (!step.writes || random.isOne(in: 4)) else {
            return before
        }
        if step.form == .transaction, random.isOne(in: 5), let key = step.keys.last {
            before.append(
                CommandStep(
                    commands: [["PEXPIRE", key, "\(random.number(in: 1...12))"]],
                    reference: .nothing))
            step = CommandStep(
                commands: [["EXISTS", step.keys[0]], ["PERSIST", key]] + step.commands,
                form: .transaction, reference: .afterExpiry)
        }
        let isIndexed: Bool =
            step.writes
            && step.keys.contains { ["hash", "json"].contains(drawer.pool.kind(of: $0)) }
        return before + [step] + searches(isUpgraded && isIndexed && random.isOne(in: 3) ? 1 : 0)
    }

    func inspection(of keys: [String]) -> CommandStep {
        CommandStep(commands: keys.flatMap { SampleData.inspect($0, type: reference.type(of: $0)) })
    }

    /// The steps that compare some keys in the databases to which commands move and copy them.
    private func inspectionsOfCopies(of keys: [String]) -> [CommandStep] {
        guard drawer.hasDatabases, !keys.isEmpty else { return [] }
        return DatabaseRoles.besideCommandTable.map { database in
            let commands: [[String]] = keys.flatMap { key -> [[String]] in
                let type: String = reference.type(of: key, in: database)
                return type == "none" ? [] : SampleData.inspect(key, type: type)
            }
            return CommandStep(commands: [["EXISTS"] + keys] + commands, database: database)
        }
    }

    /// The steps that compare the whole state.
    mutating func finalSteps() -> [CommandStep] {
        drawer.pool.all.map { inspection(of: [$0]) }
            + inspectionsOfCopies(of: drawer.pool.all) + searches()
            + [CommandStep(commands: [["KEYS", KeyPool.prefix + "*"]])]
            + drawer.pool.all.prefix(4).map {
                CommandStep(
                    commands: [["TYPE", $0]],
                    form: .script(["EVALSHA_RO", scriptHash], declaresAllKeys: true),
                    reference: .sameWithoutFaults)
            }
    }

    /// Gives up a key whose value is unknown.
    mutating func retire(_ key: String) -> CommandStep {
        drawer.pool.retire(key)
        reference.call([["DEL", key]])
        return CommandStep(commands: [["DEL", key]], reference: .nothing)
    }

    /// A flush drops the indexes only in an unsharded cluster, so they are created again.
    mutating func stepsAfterFlush() -> [CommandStep] {
        inspectionsOfCopies(of: drawer.pool.all)
            + IndexQuery.definitions(number: indexNumber).map { CommandStep(commands: [$0]) }
            + searches()
    }

    private mutating func searches(_ count: Int = 4) -> [CommandStep] {
        (0..<(indexNumber > 0 ? count : 0)).map { _ in
            let query: IndexQuery = IndexQuery(number: indexNumber, &random)
            return CommandStep(commands: query.commands, query: query)
        }
    }

    /// Names are not used again, because a repeated `FT.DROPINDEX` may arrive late.
    private mutating func replaceIndexes() -> [CommandStep] {
        indexNumber += 1
        return (IndexQuery.definitions(number: indexNumber) + CommandDrawer.scratchIndex).map {
            CommandStep(commands: [$0])
        } + [changeDocuments()] + searches(2)
    }

    /// Writes many indexed keys at once, and sometimes has that undone.
    private mutating func changeDocuments() -> CommandStep {
        var step: CommandStep = CommandStep(
            commands: (0..<random.one(of: [3, 10, 30])).map { _ in
                SampleData.changeDocument(&random)
            }, form: .transaction)
        if random.isOne(in: 4) {
            step.form = .script(["EVAL", CommandStep.undoneScript], declaresAllKeys: true)
            step.reference = .undone
        }
        return step
    }

    /// Has a script call one write and then meet a limit, and compares its keys. Each write gets its turn, however rarely it is drawn.
    private mutating func undoNextCommand() -> [CommandStep] {
        if notYetUndone.isEmpty { notYetUndone = Self.undoableCommands.shuffled(using: &random) }
        guard let name = notYetUndone.popLast()?.name else { return [] }
        // In a sharded cluster, a script stays in its database.
        let hasDatabases: Bool = exchange(
            &drawer.hasDatabases, with: drawer.hasDatabases && !isSharded)
        defer { drawer.hasDatabases = hasDatabases }
        let commands: [[String]] = (0..<3).map { _ in drawer.draw { $0.name == name } }
        let step: CommandStep = CommandStep(
            commands: commands,
            form: .script(["EVAL", CommandStep.undoneScript], declaresAllKeys: true),
            reference: .undone)
        guard !step.keys.isEmpty else { return [] }
        return step.keys.flatMap { refill($0) } + [step]
    }

    /// Lets a key or a hash field expire.
    private mutating func expiry() -> [CommandStep] {
        let isField: Bool = random.isOne(in: 2)
        let key: String = drawer.pool.key(
            isField ? "hash" : random.one(of: SampleData.kinds + ["hash", "json"]), &random)
        let time: String = "\(random.number(in: 5...30))"
        let field: String = random.one(of: ["n", "tag", "text", "1"])
        return refill(key) + [
            CommandStep(
                commands: [
                    isField
                        ? ["HPEXPIRE", key, time, "FIELDS", "1", field] : ["PEXPIRE", key, time]
                ], reference: .startsExpiry),
            CommandStep(
                commands: [isField ? ["HEXISTS", key, field] : ["EXISTS", key]],
                reference: .awaitsExpiry),
        ]
    }

    /// Repeats one command with other arguments, on keys that are often large. Half of these commands have several keys.
    private mutating func series() -> [CommandStep] {
        let fewestKeys: Int = random.number(in: 1...2)
        var first: [String] = []
        while first.count(where: KeyPool.isKey) < fewestKeys || first[0] == "EVAL" {
            first = drawer.draw { !$0.spec.keySpecs.isEmpty }
        }
        let steps: [CommandStep] = (0..<6).map { _ in
            CommandStep(commands: [drawer.draw { $0.name == first.commandID?.name }])
        }
        return Set(steps.flatMap(\.keys)).sorted().flatMap {
            random.isOne(in: 3) ? fill($0, .large) : refill($0)
        } + steps
    }

    /// Reads a wide value in many ways, and then changes it, often while its slot moves.
    private mutating func focusOnKey() -> [CommandStep] {
        let kind: String = random.one(
            of: SampleData.kinds + ["list", "hash", "sorted-set", "stream"])
        let key: String = drawer.pool.key(kind, &random)
        drawer.focus = (key, kind)
        defer { drawer.focus = nil }
        let reads: [[String]] = (0..<16).map { _ in
            drawer.draw { $0.kind == .read && Self.isBatched($0, inScript: true) }
        }
        var first: CommandStep = CommandStep(commands: reads, form: .transaction)
        if !first.writes, random.isOne(in: 2) { first.form = .plain }
        if random.isOne(in: 2) { first.keyToMove = key }
        let writes: [CommandStep] = (0..<6).map { _ in
            random.isOne(in: 3)
                ? draw()
                : CommandStep(commands: [drawer.draw { $0.kind == .write && $0.name != "spop" }])
        }
        let check: CommandStep = CommandStep(commands: [["EXISTS", key]], reference: .awaitsMoves)
        return fill(key, .wide) + [first] + writes + [check]
            + (random.isOne(in: 4) ? [] : fill(key, .small))
    }

    private mutating func draw() -> CommandStep {
        guard random.isOne(in: 2) else { return CommandStep(commands: [drawer.draw { _ in true }]) }
        let (isScript, onlyReads): (Bool, Bool) = (random.isOne(in: 2), random.isOne(in: 8))
        // In a sharded cluster, a script stays in its database. Shard channels belong to database 0.
        let hasDatabases: Bool = drawer.hasDatabases
        let excluded: String? = isScript && isSharded && reference.database != 0 ? "spublish" : nil
        if isScript, isSharded { drawer.hasDatabases = false }
        defer { drawer.hasDatabases = hasDatabases }
        // A long step goes deep in one type.
        let group: CommandSpec.Group? =
            !onlyReads && random.isOne(in: 3)
            ? drawer.draw {
                $0.kind == .write && $0.name != excluded && Self.isBatched($0, inScript: true)
            }.commandID?
            .spec.group : nil
        var step: CommandStep = CommandStep(
            commands: (0..<random.number(in: 1...(group == nil ? 5 : 30))).map { _ in
                // Messages and the commands that stand-ins allow have few entries in the table, but paths of their own.
                let names: [String]? =
                    onlyReads || !random.isOne(in: 6)
                    ? nil
                    : [
                        "publish", "publish", "rpush", "lpush", "lmove", "xadd", "ltrim", "smove",
                        "pexpire",
                    ]
                return drawer.draw { id in
                    names?.contains(id.name)
                        ?? ((group == nil || id.spec.group == group && id.name != "spop")
                            && id.name != excluded && (!onlyReads || id.kind == .read)
                            && Self.isBatched(id, inScript: isScript))
                }
            }, form: .transaction)
        guard isScript else { return step }
        let suffix: String = step.writes ? "" : "_RO"
        var head: [String] = random.one(of: [
            ["EVAL" + suffix, CommandStep.script], ["EVALSHA" + suffix, scriptHash],
            ["FCALL" + suffix, step.writes ? "write" : "read"],
        ])
        if step.writes, random.isOne(in: 3) {
            (head, step.reference) = (["EVAL", CommandStep.undoneScript], .undone)
        }
        step.form = .script(head, declaresAllKeys: step.keys.count > 8 || !random.isOne(in: 4))
        return step
    }

    private static func isBatched(_ id: CommandID, inScript isScript: Bool) -> Bool {
        !id.spec.keySpecs.isEmpty && id.spec.group != .transactions
            && !(isScript
                && (id.spec.flags.words.map(\.description).contains("noscript")
                    || id.name == "restore"))
    }

    /// Mostly fills a missing key, and sometimes replaces a value.
    private mutating func refill(_ key: String) -> [CommandStep] {
        random.isOne(in: 16) || reference.type(of: key) == "none" && !random.isOne(in: 4)
            ? fill(key, random.isOne(in: 8) ? .large : .small) : []
    }

    private mutating func fill(_ key: String, _ size: SampleData.Size) -> [CommandStep] {
        guard let kind = drawer.pool.kind(of: key) else { return [] }
        let commands: [[String]] = SampleData.fill(key, kind, size, &random)
        return commands.isEmpty
            ? []
            : [
                CommandStep(
                    commands: [["DEL", key]] + commands, form: .transaction,
                    reference: .sameInAllVersions)
            ]
    }
}
