// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import KVStateMachine
internal import Raft
internal import RaftSimulation

/// Owns the shipped `Member` and `Applier` of one replica, and drives them in the order that `RaftNode` does.
final class ReplicaNode {
    /// What the other threads hand in.
    enum Input {
        case log(LogWriter.Done)
        case read(LogReader.Done)
        case values(ValueJob.Done)
        case transport(TransportEvent)
        case closed(RaftError?)
        case stop
    }

    var member: Member
    var applier: Applier<KVStore>
    var inputs: [Input] = []
    let threads: DiskThreads
    private(set) lazy var calls: ReplicaCalls = ReplicaCalls(self, loop)

    private unowned let loop: ReplicaLoop
    private let steps: Int
    private let values: ValueDirectory
    private let logOptions: WriteAheadLog.Options
    /// The committed entries that are not applied yet. The first may be partly applied.
    private var applying: Queue<LogEntry> = Queue()
    private var isCapturing: Bool = false

    init(
        _ configuration: NodeConfiguration, steps: Int, on disk: SimulatedDisk, _ loop: ReplicaLoop
    ) {
        self.loop = loop
        self.steps = steps
        var options: WriteAheadLog.Options = WriteAheadLog.Options()
        options.segmentBytes = configuration.segmentBytes
        options.firstSegmentBytes = min(configuration.segmentBytes, 16 << 10)
        options.windowBytes = configuration.options.windowBytes
        logOptions = options
        let hardware: NodeHardware = loop.scheduler.hardware
        values = ValueDirectory(disk, options: hardware.valueOptions)
        applier = Applier((), steps: steps)
        member = Member(
            configuration, abilities: Abilities(machine: KVStore.machineVersions),
            isCommand: Applier<KVStore>.commandCheck, logOptions: options, location: disk.location,
            random: SplitMix64(seed: hardware.random.next()), secret: hardware.random.next())
        let writer: LogWriter = LogWriter(
            fileSystem: disk, member: configuration.member, group: configuration.options.group,
            restore: Applier<KVStore>.restoration((), steps: steps, values: values))
        threads = DiskThreads(disk, writer, loop.scheduler)
        threads.onLog = { [weak loop] in loop?.deliver(.log($0)) }
        threads.onRead = { [weak loop] in loop?.deliver(.read($0)) }
        threads.onValues = { [weak loop] in loop?.deliver(.values($0)) }
    }

    var status: NodeStatus {
        member.status(
            appliedIndex: applier.index, stateHash: applier.stateHash, at: loop.scheduler.moment)
    }

    /// Runs one iteration.
    /// - Returns: When the next one is due; nil if only an input can cause work.
    func work(at now: Moment) -> MonotonicTime? {
        var taken: [Input] = []
        swap(&taken, &inputs)
        for input in taken { take(input, at: now) }
        if member.hasActions { carryOut(at: now) }
        calls.start()
        member.endTurn(at: now)
        carryOut(at: now)
        if !calls.continueReading(), applySlice(at: now) {
            member.endTurn(at: now)
            carryOut(at: now)
        }
        let hasMoreToCapture: Bool = capture(at: now)
        let hasLeftovers: Bool = !calls.isReading && applier.clearLeftovers()
        let valueWork: ValueWork = applier.serveValues(
            of: &member, isBeingRead: calls.isReading, at: now)
        for job in valueWork.jobs { threads.submit(job) }
        if member.hasActions { carryOut(at: now) }
        let mayApply: Bool = (!applying.isEmpty || member.hasBacklog()) && !applier.waitsForValues
        let isBusy: Bool =
            calls.isReading || hasLeftovers || hasMoreToCapture || mayApply || valueWork.hasMore
            || calls.hasQueued
        return isBusy ? .zero : earliest(member.nextDeadline(at: now), valueWork.deadline)
    }

    /// Tells the member that it cannot apply an entry or read its state.
    private func failState(_ error: RaftError) {
        if applier.stateFailure != nil, member.takesPart,
            loop.scheduler.hardware.damagedValues == nil
        {
            loop.scheduler.world.violations.report(
                "a value can be read unless its file was damaged",
                found: "\(loop): \(error.message)",
                expected: "the value")
        }
        member.couldNotApply(error)
    }

    private func take(_ input: Input, at now: Moment) {
        switch input {
        case .log(let done): member.take(done, at: now)
        case .read(let done): member.take(done, at: now)
        case .values(let done): applier.finish(done, at: now)
        case .transport(let event): member.take(event, at: now)
        case .closed(let error): member.closed(because: error)
        case .stop: member.stop(at: now)
        }
    }

    private func carryOut(at now: Moment) {
        repeat {
            while let action = member.nextAction() { perform(action) }
            if let output = member.takeOutput(at: now) { carryOut(output) }
        } while member.hasActions
    }

    private func perform(_ action: Member.Action) {
        switch action {
        case .startTransport(_, let peers), .connect(let peers): loop.learn(peers)
        case .introduce, .stopTransport: break
        case .send(let frame): loop.send(frame)
        case .refuse(_, let reason):
            loop.scheduler.world.violations.report(
                "members send valid frames", found: "\(loop) refuses one: \(reason)",
                expected: "no refusal")
        case .write(let job): threads.submit(job)
        case .read(let job): threads.submit(job)
        case .openReader(let identity):
            threads.reader = LogReader(
                fileSystem: threads.disk, identity: identity, options: logOptions, values: values)
        case .begin(let origin, let state): begin(origin, state)
        case .discardState:
            applying.removeAll()
            calls.abandonReading(.unavailable)
            applier = Applier((), steps: steps)
        case .rest(let state): applier.rest(on: state)
        case .tell(let event): loop.observe(event)
        case .carryOut(let output): carryOut(output)
        case .close: threads.close { [weak loop] in loop?.deliver(.closed($0)) }
        case .end(let error): loop.ended(because: error)
        }
    }

    private func carryOut(_ output: ReplicaOutput) {
        if let peers = output.peers { loop.learn(peers) }
        for frame in output.frames { loop.send(frame) }
        for job in output.logJobs {
            threads.submit(.perform(job))
            applier.preload(job.entries)
        }
        for job in output.readerJobs { threads.submit(job) }
        for state in output.roleChanges { loop.observe(.roleChanged(state)) }
        calls.finish(output)
    }

    private func begin(_ origin: Origin, _ state: (any RestoredState)?) {
        if let state = state as? Restored<KVStore> {
            applier = state.take()
        } else {
            if values.options != nil { applier = Applier((), steps: steps, values: values) }
            do throws(RaftError) { try applier.begin(at: origin) } catch {
                return member.fail(error)
            }
        }
        loop.applied(applier)
    }

    /// - Returns: True if there was something to apply.
    private func applySlice(at now: Moment) -> Bool {
        guard !applier.waitsForValues else { return false }
        if applying.isEmpty {
            let (entries, reads) = member.takeCommitted()
            for read in reads { threads.submit(read) }
            applying.append(contentsOf: entries)
        }
        guard !applying.isEmpty, member.takesPart, let stream = member.replica?.stream else {
            applying.removeAll()
            return false
        }
        do throws(RaftError) {
            // A long entry takes several iterations.
            for _ in 0..<8 where !applier.waitsForValues {
                try applyNext(awaiting: stream, at: now)
            }
        } catch {
            applying.removeAll()
            failState(error)
            return true
        }
        member.replica?.hasApplied(for: .milliseconds(1))
        if applier.isHalfway { member.replica?.holdReads() }
        return true
    }

    private func applyNext(awaiting stream: Raft.StreamID, at now: Moment) throws(RaftError) {
        guard let entry = applying.first,
            let result = applier.isHalfway
                ? try applier.proceed() : try applier.apply(entry, awaiting: stream)
        else { return }
        applying.removeFirst(1)
        if result.wantsSnapshot { member.replica?.machineWantsSnapshot() }
        member.applied(
            entry, own: result.outputs.last?.sequence, deadline: result.deadline,
            digest: { self.applier.digest(mayTakeLong: $0) }, at: now)
        loop.applied(applier)
        calls.applied(result.outputs, at: entry.index)
    }

    /// Writes a part of a snapshot, if one is due.
    /// - Returns: True if more of it can be written.
    private func capture(at now: Moment) -> Bool {
        if let failure = applier.stateFailure {
            failState(failure)
            carryOut(at: now)
            return false
        }
        let need: Replica.SnapshotNeed = member.snapshotNeed()
        if need == .nothing, !isCapturing { return false }
        let captured: CapturedPart? = applier.capture(need) { $0 >= 1024 }
        guard let part = captured else {
            if need == .nothing { isCapturing = false }
            return false
        }
        isCapturing = part.progress == .more
        member.replica?.addToSnapshot(part)
        carryOut(at: now)
        return part.progress != .done
    }
}
