// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Runs the library's `MachineSchedule` and `MachineJobs` in virtual time, for one incarnation of a member.
///
/// It takes the place of `BlockingDriver` and `MachineThread`. A job takes effect at the end of its duration, and the
/// member learns the result in a later iteration. It is `Sendable` only for the library's closures.
final class SimulatedMachineThread: @unchecked Sendable {
    typealias Machine = Durable<SimulatedDatabase>
    /// Runs on the state machine's thread, and returns what the event loop then does with the result.
    private typealias Work = () -> (Moment) -> Void

    /// Tells long work that the member is stopping. The signal arrives after some of that work.
    private final class StopSignal: @unchecked Sendable {
        var remainingChecks: Int?

        func check() -> Bool {
            remainingChecks? -= 1
            return remainingChecks ?? 0 < 0
        }
    }

    let site: DatabaseSite
    private(set) var schedule: MachineSchedule = MachineSchedule()
    private let jobs: MachineJobs<Machine>
    private let station: Machines<Machine>.Station
    private let stop: StopSignal = StopSignal()
    /// The calls of the reads whose consistency is confirmed.
    private var reads: [Int] = []
    /// False while the station holds only a placeholder for the member's state machine.
    private var isLoaded: Bool = false
    private var work: Work?
    private var result: (summary: MachineSummary, finish: (Moment) -> Void)?
    /// Rises with every job, so that the event of an abandoned one is ignored.
    private var jobNumber: Int = 0

    private var member: SimulatedMember { site.member }
    private var group: SimulatedGroup { member.group }

    init(at site: DatabaseSite, _ machines: Machines<Machine>) {
        (self.site, station) = (site, machines.stations[site.member.position])
        jobs = MachineJobs(
            machines.environment, sessions: machines.limits,
            abilities: site.member.process.abilities, files: (site.dataDirectory, site),
            isStopping: { [stop] in stop.check() })
    }

    // MARK: Loading and stopping

    /// Restores a snapshot within the log thread's recovery.
    var restoration: Restoration {
        Restoration { [unowned self] saved throws(RaftError) in
            let interruption: DatabaseFaults.Interruption? = site.databases.faults.arm(site)
            defer { site.databases.faults.disarm(interruption, site) }
            guard let restored = try jobs.restore(saved) else {
                site.databases.reach(.stoppedWhileOpening)
                return LoadedMachine()
            }
            station.applier = restored
            isLoaded = true
            return LoadedMachine(&station.applier)
        }
    }

    func begin(at origin: Origin, isRestored: Bool) {
        guard let start = schedule.begin(at: origin, isRestored: isRestored, for: &member.process)
        else { return }
        run { [unowned self] in
            if !start.isRestored {
                let interruption: DatabaseFaults.Interruption? = site.databases.faults.arm(site)
                station.applier = jobs.create(for: start)
                isLoaded = true
                site.databases.faults.disarm(interruption, site)
            }
            jobs.begin(start, with: &station.applier)
            if station.applier.machine.durableReplayEnd != nil { site.databases.reach(.replayed) }
            return { [unowned self] in
                schedule.finishBegin(for: &member.process, site.recorder, at: $0)
            }
        }
    }

    func discard() {
        abandon()
        let isWrong: Bool = member.process.takeIsStateWrong()
        if isWrong, site.incarnation.hasReportedDamage { site.databases.checker.repairs(site) }
        if exchange(&isLoaded, with: false) { jobs.discard(&station.applier, isWrong: isWrong) }
    }

    func close() {
        stop.remainingChecks = site.random.below(4)
        abandon()
    }

    func end() {
        guard case .ended = member.process.phase else { return site.recorder.end(isClosed: false) }
        site.recorder.end(isClosed: true)
    }

    /// Fails the confirmed reads, and lets the running job end without a result.
    private func abandon() {
        for call in exchange(&reads, with: []) { group.requests.finish(call, .unavailable) }
        site.interruption = nil
        _ = work.take()?()
        result = nil
        schedule.abandon()
    }

    // MARK: Jobs

    func add(read call: Int) {
        reads.append(call)
        group.loops.wake(member)
    }

    /// Starts the next job, unless one is running.
    func proceed(at moment: Moment) {
        if schedule.checkFiles(of: &member.process, at: moment) {
            _ = group.requests.read(.linearizable, on: member, for: .probe)
        }
        if member.process.isReady { site.recorder.unmap() }
        switch schedule.next(for: &member.process, hasReads: !reads.isEmpty, at: moment) {
        case .read(let need): read(need)
        case .apply(let batch): apply(batch)
        case nil: break
        }
    }

    private func read(_ need: SnapshotNeed?) {
        run { [unowned self, count = reads.count] in
            for _ in 0..<min(count, reads.count) { serve(reads.removeFirst()) }
            let part: CapturedPart? = need.flatMap {
                station.applier.capture($0) { _ in site.random.below(2) == 0 }
            }
            return { [unowned self] _ in schedule.finishRead(part, for: &member.process) }
        }
    }

    private func serve(_ call: Int) {
        let (machine, calls): (Machine, CallDriver) = (station.applier.machine, group.requests)
        guard calls.calls.calls[call].kind == .staleRead || machine.confirmDurableFiles(),
            station.applier.stateFailure == nil
        else { return calls.finish(call, .unavailable) }
        do { try site.enter(.query) } catch {
            _ = machine.blamesMember(for: error)
            return calls.finish(call, .unavailable)
        }
        calls.serve(call, member)
    }

    private func apply(_ batch: MachineBatch) {
        run { [unowned self] in
            let steps: [MachineJobs<Machine>.Step] = jobs.apply(
                batch, to: &station.applier, recorder: site.recorder, notify: nil
            ) { site.random.below(4) == 0 }
            return { [unowned self] moment in
                schedule.finishApply(count: steps.count, for: &member.process, at: moment)
                for (place, step) in steps.enumerated() {
                    // The state's hash is known only after a job's last entry.
                    let isLast: Bool = place == steps.count - 1
                    finish(step, stateHash: isLast ? schedule.summary.stateHash : nil, moment)
                }
            }
        }
    }

    private func finish(_ step: MachineJobs<Machine>.Step, stateHash: UInt64?, _ moment: Moment) {
        group.checks.logs.applied(step.entry, stateHash: stateHash, by: member.position)
        group.upgrades.versionChecker.applied(
            step.entry, on: member.id, running: group.versions(of: member),
            in: step.applied.version, says: step.report(to: &member.process, at: moment))
        station.outputs = step.applied.outputs
        group.requests.acknowledge(step.applied.outputs.map(\.sequence), step.entry, member)
    }

    private func run(_ job: @escaping Work) {
        (work, jobNumber) = (job, jobNumber + 1)
        plan(after: group.troubles.slowed(group.world.pace.apply.draw(&site.random), member))
    }

    private func plan(after delay: Interval) {
        group.scheduler.after(delay) { [weak self, jobNumber] in
            guard let self, member.thread === self, self.jobNumber == jobNumber else { return }
            let free: MonotonicTime = max(
                site.blockedUntil, member.host.pausedUntil, member.host.stalledUntil)
            if free > group.now { plan(after: free - group.now) } else { performWork() }
        }
    }

    private func performWork() {
        guard let finish = work.take()?(), !group.troubles.crashBetweenOperations(member) else {
            return
        }
        let summary: MachineSummary = jobs.summary(of: &station.applier)
        group.applier.trace.add(
            .applied, member.id, at: group.now, summary.index.rawValue, summary.stateHash ?? 0)
        if let database = try? station.applier.machine.machine {
            site.databases.checker.check(database.rows, through: summary.visibleIndex, on: member)
        }
        result = (summary, finish)
        group.loops.input(.applied, to: member)
    }

    /// Passes the result of the latest job to the member. Call it in an event-loop iteration.
    func finishJob(at moment: Moment) {
        guard let (summary, finish) = result.take(),
            schedule.finishJob(summary, for: &member.process, site.recorder)
        else { return }
        finish(moment)
    }
}
