// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVShipping
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Owns the clients of one period without a forced promotion. Their histories span any planned switches.
final class RegionClients {
    /// The epoch in which the period has begun.
    let epoch: UInt64
    private(set) var answeredCount: Int = 0
    private(set) var regions: [Region]
    private let scheduler: Scheduler
    private let violations: Violations
    private let transactions: TransactionWorkload
    private let retries: [RetryWorkload]
    /// nil after a forced promotion, because the lists have fixed names.
    private let lists: ListWorkload?
    private let databases: DatabaseWorkloads?
    /// The first and the latest revision of each client's key, which all periods share.
    private var revisions: [ClosedRange<Int64>?]
    private var connections: [(region: Region, connection: ClientConnection)?]
    private var random: SplitMix64
    private var isActive: Bool = false
    /// Rises with each start, so that the timers of an earlier one have no effect.
    private var round: Int = 0
    /// True while every call has to succeed.
    private var isHealed: Bool = false

    init(of region: Region, count: Int, _ violations: Violations) {
        let epoch: UInt64 = region.record.epoch
        (self.epoch, self.violations, regions, scheduler) = (
            epoch, violations, [region], region.cluster.scheduler
        )
        random = SplitMix64(seed: region.cluster.directory.seed).split("clients", epoch)
        transactions = TransactionWorkload(
            violations, database: 0, hashTags: ShardedWorkloads.tags.map { ".\(epoch)" + $0 })
        retries = (0..<count).map { RetryWorkload(user: Int(epoch) * count + $0, violations) }
        lists = epoch == 1 ? ListWorkload(violations) : nil
        databases =
            region.cluster.profile.has(.databases) && DatabaseRoles.ofEpochs.contains(epoch)
            ? DatabaseWorkloads(in: UInt8(epoch), userCount: count, region.cluster) : nil
        revisions = Array(repeating: nil, count: count)
        connections = Array(repeating: nil, count: count)
    }

    func start() {
        (isActive, round) = (true, round + 1)
        for user in retries.indices { plan(user, after: .milliseconds(1)) }
    }

    /// Limits the clients to some clusters. Their calls to another one end with an unknown outcome.
    func use(_ regions: [Region]) {
        self.regions = regions
        for case let (region, connection)? in connections
        where !regions.contains(where: { $0 === region }) { connection.close() }
    }

    /// Lets the calls in flight end.
    func stop() {
        isActive = false
        scheduler.run(for: .seconds(10)) { !connections.contains { $0?.connection.isBusy == true } }
    }

    /// Checks that a settled primary serves all clients, and has what they have written.
    func finish(on primary: Region) {
        use([])
        use([primary])
        isHealed = true
        start()
        scheduler.run(for: .milliseconds(200))
        stop()
        let checker: SettlementChecker = primary.cluster.settlement
        guard checker.settle() else { return }
        transactions.inspect(called: scheduler.now, now: scheduler.now + .milliseconds(1)) {
            checker.query($1)
        }
        for workload in retries { workload.check(checker.query) }
        lists?.check(checker.query)
        databases?.inspect(checker)
        checker.checkKeys()
    }

    /// Ends the period, and checks what its clients have seen.
    func check(after earlier: ArraySlice<RegionClients>) {
        use([])
        transactions.check()
        databases?.checkHistory()
        for case let (old?, new?) in earlier.flatMap({ zip($0.revisions, revisions) }) {
            checkRevision(new.lowerBound, after: old.upperBound)
        }
    }

    private func plan(_ user: Int, after delay: Interval) {
        scheduler.after(delay) { [weak self, round] in if self?.round == round { self?.next(user) }
        }
    }

    private func next(_ user: Int) {
        guard isActive, !regions.isEmpty else { return }
        if connections[user]?.connection.isOpen != true {
            let region: Region = random.one(of: regions)
            connections[user] = (region, region.cluster.connectToAnyNode(&random))
        }
        guard let (region, connection) = connections[user] else { return }
        perform(
            draw(user, usesAnyKeys: region.cluster.acceptsAnyKeys(connection.node)), by: user,
            on: connection)
    }

    private func perform(_ call: ClientCall, by user: Int, on connection: ClientConnection) {
        connection.call(
            call.commands, in: call.database, gap: call.gap, timeout: .seconds(isHealed ? 8 : 1)
        ) {
            [weak self, unowned connection] result in
            guard let self else { return }
            let errors: [Value] = result.replies.filter {
                $0.errorCode != nil && $0.errorCode != "ACKNOWLEDGED"
            }
            let hasFailed: Bool = !result.isComplete || !errors.isEmpty
            if hasFailed && isHealed || errors.contains(where: AcceptedErrors.ofCalls.rejects) {
                violations.reportUnexplainedError("\(errors) for \(call.commands[0])")
            }
            if !hasFailed { answeredCount += 1 }
            if let next = call.finish(result), connection.isOpen {
                return perform(next, by: user, on: connection)
            }
            if hasFailed || random.isOne(in: 8) { connection.close() }
            plan(user, after: .milliseconds(10 + random.next(below: hasFailed ? 60 : 200)))
        }
    }

    private func draw(_ user: Int, usesAnyKeys: Bool) -> ClientCall {
        let context: CallContext = CallContext(user: user, now: scheduler.now)
        let tags: [String] = ShardedWorkloads.tags.shuffled(using: &random)
        guard usesAnyKeys else { return transactions.callWithOneKey(context, &random).call }
        if let databases, random.isOne(in: 3) { return databases.call(context, &random) }
        switch random.next(below: 16) {
        case 0..<4:
            return retries[user].call(tags: Array(tags.prefix(random.number(in: 1...3))), &random)
                .call
        case 4: return lists?.linkedQueues(&random) ?? revise(user)
        case 5, 6: return revise(user)
        case 7, 8:
            // These fill the logs, become cold, and expire.
            let value: String = String(repeating: "x", count: random.one(of: [100, 1000, 6000]))
            let ttl: Int = random.number(in: 1...2000)
            return ClientCall(commands: [["SET", "large" + tags[0], value, "PX", "\(ttl)"]])
        case 9, 10: return transactions.callWithOneKey(context, &random).call
        case 11, 12: return transactions.callWithRegisters(context, &random)
        case _: return transactions.call(context, &random)
        }
    }

    private func revise(_ user: Int) -> ClientCall {
        ClientCall.revise("revised:\(user)") { [unowned self] new in
            checkRevision(new, after: revisions[user]?.upperBound ?? 0)
            revisions[user] = min(new, revisions[user]?.lowerBound ?? new)...new
        }
    }

    private func checkRevision(_ new: Int64, after old: Int64) {
        guard new <= old else { return }
        violations.report(
            "revisions rise across switches and promotions", found: "\(new)",
            expected: "more than \(old)")
    }
}
