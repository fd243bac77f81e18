// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Sends commands of the whole command table, one step at a time, and compares the results with a ``ReferenceStore``.
///
/// It repeats a step with its token until the step has an outcome. So both stores execute the same commands in the same order.
final class CommandTableClient {
    /// The clusters that it may use.
    var clusters: () -> [ShardedCluster]
    var isActive: Bool = true

    private let scheduler: Scheduler
    private let violations: Violations
    private let reference: ReferenceStore
    private let events: EventComparison
    private var planner: StepPlanner
    private var random: SplitMix64
    private var steps: [CommandStep] = StepPlanner.setup
    private var connection: ClientConnection?
    private var comparedCount: Int = 0
    /// What has happened to the first step so far.
    private var attempts: (isInDoubt: Bool, metOldVersion: Bool, lastReplies: [Value]) = (
        false, false, []
    )
    /// By the name of the command. Only looked up.
    private var successes: [String: Int] = [:]

    init(_ cluster: ShardedCluster, random: SplitMix64) {
        (scheduler, violations, self.random) = (cluster.scheduler, cluster.violations, random)
        clusters = { [unowned cluster] in [cluster] }
        let profile: SimulationProfile = cluster.profile
        var choice: SplitMix64 = random.split("database")
        let selects: Bool =
            profile.has(.databases) && profile.versions.count <= 1 && choice.isOne(in: 2)
        reference = ReferenceStore(database: selects ? DatabaseRoles.ofCommandTable : 0)
        events = EventComparison(reference)
        planner = StepPlanner(reference, profile, random: random.split("steps"))
    }

    /// Makes the commands the coverage points of a run. A command counts if its reply is no error, and a write once more if a limit has undone it.
    func report(in result: inout ScriptResult) {
        let names: [String] =
            CommandDrawer.commands.map { $0.name.uppercased() }
            + StepPlanner.undoableCommands.map { "undone " + $0.name.uppercased() }
        result.points = names.map { ($0, successes[$0, default: 0]) }
        result.features = []
        result.totals.append(("compared_replies", comparedCount))
    }

    func start() {
        if let cluster = clusters().first { events.subscribe(on: cluster.nodeIDs[0], of: cluster) }
        proceed(after: 300)
    }

    /// Compares the state of a settled cluster, and flushes it.
    /// - Parameters:
    ///   - hasAllEvents: True if nothing has happened that may lose an event.
    ///   - drill: Runs before the flush.
    func finish(hasAllEvents: Bool, drill: () -> Void = {}) {
        isActive = false
        guard scheduler.run(for: .seconds(20), until: { isUpgraded }) else {
            return violations.report(
                "a healed cluster completes its upgrade", found: "an earlier machine version",
                expected: "the newest")
        }
        guard compareState() else { return }
        scheduler.run(for: .milliseconds(200))
        events.check(isComplete: hasAllEvents, violations)
        drill()
        events.check(isComplete: false, violations)
        _ = complete(
            [[random.one(of: ["FLUSHALL", "FLUSHDB"])], ["KEYS", KeyPool.prefix + "*"]].map {
                CommandStep(commands: [$0])
            } + planner.stepsAfterFlush())
    }

    func resume() {
        isActive = true
        proceed(after: 0)
    }

    /// Completes the steps that are planned.
    func pause() {
        isActive = false
        _ = complete([])
    }

    /// - Returns: False if the run has failed.
    @discardableResult
    func compareState() -> Bool { complete([]) && complete(planner.finalSteps()) }

    private func complete(_ more: [CommandStep]) -> Bool {
        steps += more
        if !more.isEmpty { proceed(after: 0) }
        if scheduler.run(for: .seconds(60), until: { steps.isEmpty }) { return true }
        guard !scheduler.isOver else { return false }
        violations.report(
            "a healed cluster executes every command",
            found: Self.excerpt("\(attempts.lastReplies)"),
            expected: "a reply to \(Self.excerpt("\(steps[0].commands)"))")
        return false
    }

    /// The slots of its keys.
    var slots: [UInt16] {
        reference.database == 0 ? ShardedWorkloads.tagSlots : [DatabaseSlot.of(reference.database)]
    }

    /// The node that coordinates its transactions.
    var node: MemberID? { connection?.node }

    private var isUpgraded: Bool { clusters().allSatisfy(\.isUpgraded) }

    private func proceed(after milliseconds: UInt64) {
        scheduler.after(.milliseconds(milliseconds)) { [weak self] in self?.send() }
    }

    private func send() {
        guard connection?.isBusy != true, let cluster = clusters().randomElement(using: &random)
        else { return }
        while steps.isEmpty, isActive { steps = planner.next(isUpgraded: isUpgraded) }
        guard let step = steps.first else { return }
        events.subscribe(on: random.one(of: cluster.nodeIDs), of: cluster)
        if connection?.isOpen != true {
            connection = cluster.connectToAnyNode(&random)
        }
        if !isUpgraded { attempts.metOldVersion = true }
        // With a cache of a few bytes, an operation on two large sets reads the disk for every element.
        connection?.call(
            step.pipeline(events.step), in: step.database ?? reference.database,
            timeout: .seconds(isActive ? 1 : 25)
        ) {
            [weak self] in self?.take($0, of: step)
        }
    }

    private func take(_ result: CallResult, of step: CommandStep) {
        guard !clusters().isEmpty else { return }
        if !isUpgraded { attempts.metOldVersion = true }
        attempts.lastReplies = result.replies
        let isRetried: Bool = needsRetry(result, of: step)
        if isRetried || random.isOne(in: 16) { connection?.close() }
        guard !isRetried else { return proceed(after: 20) }
        steps.removeFirst()
        settle(step, step.results(in: result.replies))
        if let key = step.keyToMove { planMove(of: key) }
        if let failure = reference.failure { scheduler.fail(failure) }
        (attempts, events.step) = ((false, false, []), events.step + 1)
        proceed(after: random.next(below: 3))
    }

    private func planMove(of key: String) {
        let slot: UInt16 = DatabaseKey(Array(key.utf8), in: reference.database).slot
        guard isActive, clusters().count == 1, let cluster = clusters().first, let node,
            let map = cluster.groups.map,
            let target = map.groups.filter({ $0.id != map.owners[slot].group }).randomElement(
                using: &random)
        else { return }
        let admin: ClientConnection = cluster.connect(to: node)
        admin.call([.move(slot, to: target.id)]) {
            [unowned admin] _ in admin.close()
        }
    }

    private func needsRetry(_ result: CallResult, of step: CommandStep) -> Bool {
        if step.reference == .awaitsMoves, clusters().first?.groups.map?.moves.isEmpty == false,
            !random.isOne(in: 8)
        {
            return true
        }
        guard result.isComplete, !result.replies.contains(where: { $0.errorCode == "INDOUBT" })
        else {
            attempts.isInDoubt = step.writes
            return true
        }
        let errors: [Value] = result.replies.filter { $0.errorCode != nil }
        guard let first = errors.first else {
            return step.reference == .awaitsExpiry && result.replies.first?.integer != 0
        }
        if errors.contains(where: { $0.errorCode != "EXECABORT" && $0.isTemporaryRefusal })
            || first.errorCode == "EXECABORT" && first.isTemporaryRefusal
        {
            return true
        }
        // An earlier version may refuse what another node has already proposed.
        return !isUpgraded
            && (attempts.isInDoubt
                || step.keys.isEmpty && step.commands[0].commandID?.kind == .write)
    }

    private func settle(_ step: CommandStep, _ results: [Value]) {
        count(step, results)
        if step.writes, clusters().first?.groups.map != nil,
            Set(step.keys.map { $0.suffix(3) }).count > 1 || step.usesOtherDatabase
        {
            events.keysAcrossGroups.formUnion(step.keys)
        }
        let isReplyGone: Bool = results.first?.errorCode == "REPLYGONE"
        if step.reference == .awaitsExpiry { reference.drain() }
        if step.reference == .nothing || step.reference == .startsExpiry
            || attempts.metOldVersion && step.writes
        {
            step.keys.forEach(events.ignore)
        }
        let mayDiffer: Bool =
            attempts.metOldVersion
            && (step.reference != .sameInAllVersions || results.contains { $0.errorCode != nil })
        if step.keys.isEmpty, mayDiffer { reference.call(step.pipeline(events.step)) }
        guard step.reference != .nothing else { return }
        guard !mayDiffer, !step.isUnpredictable,
            step.reference == .sameWithoutFaults || !results.contains(where: \.isCausedByFault),
            // Without the reply of `PERSIST`, it is unknown whether the key has expired.
            step.reference != .afterExpiry || !(isReplyGone || results.allSatisfy(\.isRollback))
        else {
            if step.writes { giveUp(step.keys) }
            return
        }
        if step.reference == .afterExpiry {
            let key: String = step.commands[1][1]
            reference.call([results[1].integer == 1 ? ["EXPIRE", key, "9999"] : ["DEL", key]])
        }
        if step.reference == .undone, results.first?.errorCode == nil {
            violations.report(
                "a script that ends at a limit gets an error", found: Self.excerpt("\(results)"),
                expected: "an error")
        } else if step.reference == .undone {
            for words in step.commands where results.first?.isRollback == true {
                successes["undone " + words[0], default: 0] += 1
            }
        } else {
            let expected: [Value] = step.results(
                in: reference.call(step.pipeline(events.step), in: step.database))
            if !isReplyGone { compare(step, results, expected) }
        }
        if step.writes || step.reference == .awaitsMoves,
            ![.sameInAllVersions, .startsExpiry].contains(step.reference),
            !step.keys.isEmpty, step.reference == .undone || !random.isOne(in: 4)
        {
            steps.insert(planner.inspection(of: Array(step.keys.prefix(8))), at: 0)
        }
    }

    private func giveUp(_ keys: [String]) {
        keys.forEach(events.ignore)
        steps = keys.map { planner.retire($0) }
    }

    private func count(_ step: CommandStep, _ results: [Value]) {
        for (words, result) in zip(step.commands, results) where result.errorCode == nil {
            successes[
                words.contains(CommandDrawer.restoreScript) ? "RESTORE" : words[0], default: 0] += 1
            if case .script(let head, _) = step.form { successes[head[0], default: 0] += 1 }
        }
    }

    private func compare(_ step: CommandStep, _ results: [Value], _ expected: [Value]) {
        // Across groups, a limit ends even a transaction that only reads.
        if !step.writes, results.allSatisfy(\.isRollback),
            expected.contains(where: { $0.errorCode == "TOOLARGE" })
        {
            return
        }
        for (position, words) in step.commands.enumerated() {
            let found: Value = Value.array(results)[position: position]
            let wanted: Value = Value.array(expected)[position: position]
            comparedCount += 1
            // The order of results depends on scores and revisions, which each group has for itself.
            let isOrdered: Bool =
                step.query != nil && position == 0 && clusters().first?.groups.map == nil
            guard !(isOrdered ? .exact : ReplyRule(words)).accepts(found, wanted) else { continue }
            let left: String = found.text ?? found.outline
            let right: String = wanted.text ?? wanted.outline
            let skipped: Int = max(0, zip(left, right).prefix(while: ==).count - 80)
            return violations.report(
                "replies equal those of the reference store",
                found:
                    "\(Self.excerpt(left.dropFirst(skipped))) for \(Self.excerpt(words.joined(separator: " "))) in step \(events.step)",
                expected: Self.excerpt(right.dropFirst(skipped)))
        }
        guard let keys = step.query?.wrongKeys(in: results[0], reference), !keys.isEmpty else {
            return
        }
        violations.report(
            "a search equals a full scan", found: "\(results[0].outline) for \(step.commands[0])",
            expected: "another result for \(keys)")
    }

    private static func excerpt(_ text: some StringProtocol) -> String { String(text.prefix(300)) }
}

extension Value {
    /// An outcome that the reference store cannot have, such as that of a script on a full disk.
    fileprivate var isCausedByFault: Bool {
        guard case .error(let text) = self else { return false }
        return text.isSkip || errorCode == "NOSCRIPT"
            || errorCode == "OOM" && !text.hasSuffix("not executed")
    }

    var isRollback: Bool {
        guard case .error(let text) = self else { return false }
        return text.hasSuffix("undone and nothing changed")
    }

    fileprivate var isTemporaryRefusal: Bool {
        outcome == .notExecuted && !isCausedByFault && !isRollback
    }
}
