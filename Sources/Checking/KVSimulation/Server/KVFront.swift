// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import Linearizability
import RESP
import Raft
import RaftSimulation

/// What stands in front of simulated key-value stores: the gateway that ships, users of the client that ships
/// and such as talk to the gateway themselves, and a judge of what users saw.
///
/// The judge shares no code with the store: every key's history must be linearizable by a model of its own
/// (``KeyValueModel``), unknown outcomes and expiry included.
final class KVFront: SimulatedFront<VersionedStore> {
    /// What users asked and were told.
    var history = KeyValueHistory()
    /// Second executions of writes that clients may have sent again under a token. There are none, unless cluster time
    /// has leapt: that ages tokens, and no client can know.
    var repeats: [OperationID] = []
    /// The first answer that no store could have given.
    let invalidReplies: Violations = Violations()
    /// The first thing that a user was told and must never be.
    let wrongAnswers: Violations = Violations()
    /// The first wrong answer to a write that was sent again under a token. As with ``repeats``, a leap of time excuses it.
    let wrongAnswersToRetries: Violations = Violations()
    /// What tellers have done.
    var transfers: [Int: KVTransfers] = [:]
    /// What heralds have heard.
    var news = KVNews()
    /// What the operator has been told.
    var admin = AdminChecker()
    private let workloads: Workloads
    private let coldValues: ColdValueWorkload = ColdValueWorkload()
    /// nil unless the run has the caching workloads. The users are made before the servers.
    private var caching: CachingWorkloads?
    private let reportCoverage: RaftSim.CoverageHandler
    /// How many keys are in use at a time: few enough that users meet.
    let keyCount: Int
    /// How many keys were used so far.
    private var usedKeys = 0
    private var sequenceCount = 0
    private var random: SplitMix64
    private let memoryLimits: SplitMix64

    init(random: SplitMix64, coverage: @escaping RaftSim.CoverageHandler) {
        reportCoverage = coverage
        memoryLimits = random.split("memory limits")
        workloads = Workloads(random: random.split("workloads"))
        self.random = random
        keyCount = 1 << Int(1 + self.random.next(below: 4))
    }

    /// Draws what a user calls.
    ///
    /// Users leave keys behind: judging a key's history takes time that may grow exponentially with the
    /// calls of unknown outcome in it.
    /// - Parameters:
    ///   - number: Which of the user's calls it is.
    ///   - name: Unique, to tell values apart.
    func draw(
        _ random: SplitMix64, _ number: Int, name: String, onlyReads: Bool, _ profile: ClientProfile
    ) -> KVCall {
        var random = random
        let first = number / 24 * keyCount
        let keys = first..<first + keyCount
        usedKeys = max(usedKeys, keys.upperBound)
        if onlyReads {
            // Of reads that come one by one it matters that later ones see no older state: of the same key, then.
            let some = profile.pieces > 0 ? keys.prefix(2) : keys
            return KVCall.draw(&random, keys: some, name: name, onlyReads: true)
        }
        if profile.setLimits, random.next(below: 2) == 0 {
            return KVCall.drawLimited(&random, keys: keys, name: name)
        }
        return KVCall.draw(&random, keys: keys, name: name, onlyReads: false)
    }

    /// A number for the calls that a user makes in one piece on one connection.
    func nextSequence() -> Int {
        sequenceCount += 1
        return sequenceCount
    }

    override func makeServer(
        on member: MemberID, at now: MonotonicTime
    ) -> SimulatedServer<VersionedStore> {
        // Members record their limits in the log. A limit survives restarts, so that a restart causes no write.
        var limits = memoryLimits.split("member", UInt64(member.rawValue))
        var dataset: DatasetOptions = GatewayOptions().dataset
        dataset.maximumBytes =
            limits.next(below: 8) == 0 ? 1 << 30 + Int(limits.next(below: 1000)) : nil
        let observer: ServerObserver? = caching?.makeObserver(of: member, &dataset, &random)
        return KVServerOfMember(
            front: self, monitor: workloads.makeMonitor(of: member), observer: observer,
            dataset: dataset, random: SplitMix64(seed: random.next()), now: now)
    }

    override func makeUser(_ number: Int, _ profile: ClientProfile) -> any SimulatedUser {
        // A pipeline of no calls turns the profile's own clients off. The number of clients then selects the workloads.
        if profile.pipeline == 0, profile.count <= CachingWorkloads.userCount {
            let caching = caching ?? CachingWorkloads(random: random.split("caching"))
            self.caching = caching
            return caching.makeUser(number)
        }
        guard profile.count > Workloads.userCount else { return makeProfileUser(number, profile) }
        workloads.runsOnlyTransactions = profile.pipeline == 0
        var own = profile
        own.count -= Workloads.userCount
        guard number < own.count else {
            return workloads.makeUser(number - own.count) ?? IdleUser()
        }
        return workloads.runsOnlyTransactions ? IdleUser() : makeProfileUser(number, own)
    }

    private func makeProfileUser(_ number: Int, _ profile: ClientProfile) -> any SimulatedUser {
        var random = random.split("user", UInt64(number))
        if profile.exceedCaches, number % 4 == 0, number == 0 || !profile.transact {
            return WorkloadUser(number: number, workloads: coldValues, random: random)
        }
        if profile.operate, number == 2 {
            return KVOperator(number: number, front: self, random: random)
        }
        if profile.transact, number % 2 == 0 {
            return KVTeller(number: number, front: self, random: random)
        }
        if profile.publish, number % 4 == 1 {
            return KVHerald(number: number, front: self, random: random)
        }
        if profile.collect, number % 4 == 3 || number == profile.count - 1 {
            return KVKeeper(number: number, front: self, random: random)
        }
        return random.next(below: 2) == 0
            ? KVClientUser(number: number, profile, front: self, random: random)
            : KVUser(number: number, profile, front: self, random: random)
    }

    /// Has every key read: what no user will read any more must be explained, too, and what has expired be gone
    /// though nobody wrote.
    override func look(
        at machine: borrowing VersionedStore, called: MonotonicTime, now: MonotonicTime
    ) {
        let keys = (0..<usedKeys).map { "k\($0)" }
        let reads = keys.map {
            history.call(client: -1, .one(Array($0.utf8), .get), at: called.nanoseconds)
        }
        for (key, read) in zip(keys, reads) {
            var answer = KeyValueAnswer.null
            if case .bulk(let value) = machine.store.query(0, ["GET", key]) {
                answer = .value(value)
            }
            history.return(read, answer, at: now.nanoseconds)
        }
        workloads.inspect(called: called, now: now) { machine.store.query($0, $1) }
        caching?.inspect(called: called, now: now) { machine.store.query($0, $1) }
        for teller in transfers.keys.sorted() {
            let database = Self.database(of: teller)
            var numbers: [Int64] = []
            for key in Self.accounts + [KVTransfers.key(of: teller)] {
                let text = machine.store.query(database, ["GET", key]).text
                numbers.append(text.flatMap { Int64($0) } ?? 0)
            }
            check(transfers: numbers.removeLast(), of: teller)
            check(balances: numbers)
        }
    }

    override func verdict() -> SimulationFailure? {
        if let violation = invalidReplies.first ?? wrongAnswers.first { return violation }
        let hasTimeLeapt: Bool = timeBounds.early >= .seconds(3)
        if let violation = wrongAnswersToRetries.first, !hasTimeLeapt { return violation }
        if let violation = workloads.verdict() ?? coldValues.violations.first { return violation }
        if let caching {
            reportCoverage(caching.coverage.counts)
            isUndecided = !caching.check(timeBounds)
            if let violation = caching.violations.first { return violation }
        }
        for twin in repeats {
            if hasTimeLeapt {
                history.returnUnknown(twin)
            } else {
                history.certainlyNotExecuted(twin)
            }
        }
        let model = KeyValueModel(
            early: timeBounds.early.nanoseconds, late: timeBounds.late.nanoseconds)
        switch model.check(history, budget: 50_000) {
        case .linearizable: return nil
        case .undecided:
            isUndecided = true
            return nil
        case .violation(let counterexample):
            return SimulationFailure(
                property: "what users see of a key is linearizable", found: "\(counterexample)",
                expected: "an order of the operations that explains every reply")
        }
    }
}
