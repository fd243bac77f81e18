// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Chooses the steps of the ``CommandTableClient``.
struct StepPlanner {
    private let reference: ReferenceStore
    private let scriptHash: String
    private var drawer: CommandDrawer
    private var random: SplitMix64
    private var hasIndexes: Bool = false

    static let setup: [CommandStep] = [
        ["SCRIPT", "LOAD", CommandStep.script],
        ["FUNCTION", "LOAD", "REPLACE", CommandStep.library],
    ].map { CommandStep(commands: [$0]) }

    init(_ reference: ReferenceStore, hasDatabases: Bool, random: SplitMix64) {
        (self.reference, self.random) = (reference, random)
        drawer = CommandDrawer(hasDatabases: hasDatabases, random: random.split("commands"))
        scriptHash = reference.call(Self.setup[0].commands).first?.outline ?? ""
    }

    /// - Parameter isUpgraded: False while the cluster has an earlier machine version.
    mutating func next(isUpgraded: Bool) -> [CommandStep] {
        if isUpgraded, random.isOne(in: hasIndexes ? 10 : 20) {
            guard !exchange(&hasIndexes, with: true) else { return [search()] }
            return (IndexQuery.definitions + CommandDrawer.scratchIndex).map {
                CommandStep(commands: [$0])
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
        return before + [step]
    }

    func inspection(of keys: [String]) -> CommandStep {
        CommandStep(commands: keys.flatMap { SampleData.inspect($0, type: reference.type(of: $0)) })
    }

    /// The steps that compare the whole state.
    mutating func finalSteps() -> [CommandStep] {
        drawer.pool.all.map { inspection(of: [$0]) }
            + (0..<(hasIndexes ? 6 : 0)).map { _ in search() }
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

    private mutating func search() -> CommandStep {
        let query: IndexQuery = IndexQuery(&random)
        return CommandStep(commands: query.commands, query: query)
    }

    private mutating func draw() -> CommandStep {
        guard random.isOne(in: 2) else { return CommandStep(commands: [drawer.draw { _ in true }]) }
        let (isScript, onlyReads): (Bool, Bool) = (random.isOne(in: 2), random.isOne(in: 8))
        var step: CommandStep = CommandStep(
            commands: (0..<random.number(in: 1...5)).map { _ in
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
                        ?? (!id.spec.keySpecs.isEmpty && id.spec.group != .transactions
                            && (!onlyReads || id.kind == .read)
                            && !(isScript
                                && (id.spec.flags.words.map(\.description).contains("noscript")
                                    || id.name == "restore")))
                }
            }, form: .transaction)
        guard isScript else { return step }
        let suffix: String = step.writes ? "" : "_RO"
        var head: [String] = random.one(of: [
            ["EVAL" + suffix, CommandStep.script], ["EVALSHA" + suffix, scriptHash],
            ["FCALL" + suffix, step.writes ? "write" : "read"],
        ])
        if step.writes, random.isOne(in: 6) {
            (head, step.reference) = (["EVAL", CommandStep.undoneScript], .undone)
        }
        step.form = .script(head, declaresAllKeys: step.keys.count > 8 || !random.isOne(in: 4))
        return step
    }

    /// Mostly fills a missing key, and sometimes replaces a value.
    private mutating func refill(_ key: String) -> [CommandStep] {
        guard random.isOne(in: 16) || reference.type(of: key) == "none" && !random.isOne(in: 4),
            let kind = drawer.pool.kind(of: key)
        else { return [] }
        let commands: [[String]] = SampleData.fill(key, kind, &random)
        return commands.isEmpty
            ? []
            : [
                CommandStep(
                    commands: [["DEL", key]] + commands, form: .transaction,
                    reference: .sameInAllVersions)
            ]
    }
}
