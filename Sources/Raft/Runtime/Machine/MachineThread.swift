// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform
internal import Synchronization

/// The thread that creates, uses and destroys a blocking state machine. The methods under "Jobs" run only there.
final class MachineThread<Machine: StateMachine & ~Copyable>: @unchecked Sendable {
    private final class StopFlag: Sendable {
        private let value: Atomic<Bool> = Atomic(false)

        var isSet: Bool { value.load(ordering: .relaxed) }

        func set() { value.store(true, ordering: .relaxed) }
    }

    private let slot: MachineSlot<Machine>
    private let jobs: MachineJobs<Machine>
    private let worker: Worker<@Sendable () -> Void> = Worker(name: "raft-machine", capacity: .max)
    { jobs in for job in jobs { job() } }
    private let stopFlag: StopFlag

    /// The time budget of one job on the state machine's thread. A batch then ends with the current
    /// entry, so that its proposers and the reads need not wait longer.
    private static var batchNanoseconds: UInt64 { 20_000_000 }

    @safe private var applier: Applier<Machine> {
        @inline(__always) unsafeAddress { unsafe UnsafePointer(slot.address) }
        @inline(__always) unsafeMutableAddress { unsafe slot.address }
    }

    init(_ slot: MachineSlot<Machine>, _ fileSystem: any FileSystem) {
        let stopFlag: StopFlag = StopFlag()
        (self.slot, self.stopFlag) = (slot, stopFlag)
        jobs = MachineJobs(
            slot.environment,
            files: (fileSystem as? POSIXFileSystem).map { ($0.location, POSIXMachineVolume()) },
            isStopping: { stopFlag.isSet })
    }

    /// Queues a job for the state machine's thread.
    /// - Returns: False if the thread has stopped.
    @discardableResult
    func perform(_ job: @escaping @Sendable () -> Void) -> Bool { worker.submit(job) }

    /// Destroys the state machine after its current command, and ends the thread.
    func stop(onStopped: @escaping @Sendable () -> Void) {
        stopFlag.set()
        perform { self.slot.clear() }
        worker.stop(drain: true, onStopped: onStopped)
    }

    /// Returns the callback that restores a snapshot on the state machine's thread, while the log thread waits for it.
    func restoration(_ values: ValueDirectory) -> Restoration {
        Restoration(values: values) { [self] snapshot throws(RaftError) in
            let (saved, done): (SavedState, Gate) = (snapshot, Gate())
            let result: Locked<Result<LoadedMachine, RaftError>> = Locked(.success(LoadedMachine()))
            let isQueued: Bool = perform {
                let loaded: Result<LoadedMachine, RaftError> = Result { () throws(RaftError) in
                    try self.restore(saved)
                }
                result.withLock { $0 = loaded }
                done.open()
            }
            if isQueued { done.wait() }
            return try result.withLock { $0 }.get()
        }
    }

    // MARK: Jobs

    private func restore(_ saved: SavedState) throws(RaftError) -> LoadedMachine {
        slot.clear()
        guard let restored = try jobs.restore(saved) else { return LoadedMachine() }
        slot.fill(restored)
        return LoadedMachine(&applier)
    }

    /// Creates the state machine, unless it has just been restored.
    func begin(_ start: MachineStart) {
        if !start.isRestored {
            slot.clear()
            slot.fill(jobs.create(for: start))
        }
        jobs.begin(start, with: &applier)
    }

    /// Destroys the state machine before a recovery.
    /// - Parameter isWrong: Whether other members have the right state, so that durable files may be deleted.
    func discard(isWrong: Bool) {
        if !slot.isEmpty { jobs.discard(&applier, isWrong: isWrong) }
        slot.clear()
    }

    func rest(on state: StoredState) { applier.rest(on: state) }

    var summary: MachineSummary { jobs.summary(of: &applier) }

    /// Serves reads until the job's time is up.
    func serve(atMost count: Int, next: () -> NodeLane<Machine>.Reader?) {
        let end: UInt64 = SystemClock.monotonicNanoseconds() + Self.batchNanoseconds
        for _ in 0..<count {
            guard SystemClock.monotonicNanoseconds() < end, let reader = next() else { return }
            serve(reader)
        }
    }

    private func serve(_ reader: NodeLane<Machine>.Reader) {
        repeat {
            guard !stopFlag.isSet else { return reader.failure(.stopped) }
        } while !reader.body(applier.machine, applier.readContext)
    }

    func capture(_ need: SnapshotNeed) -> CapturedPart? {
        defer { while applier.clearLeftovers() {} }
        let end: UInt64 = SystemClock.monotonicNanoseconds() + Self.batchNanoseconds
        return applier.capture(need) { $0 >= 1 << 20 || SystemClock.monotonicNanoseconds() >= end }
    }

    /// Applies as many entries of a batch as fit into the time budget.
    func apply(
        _ batch: MachineBatch, recordsCommands: Bool, _ recorder: CrashRecorder?,
        notify: RaftNode<Machine>.ReadBody?
    ) -> [MachineJobs<Machine>.Step] {
        let end: UInt64 = SystemClock.monotonicNanoseconds() + Self.batchNanoseconds
        (applier.cursor, applier.recordsCommands) = (recorder?.cursor, recordsCommands)
        recorder?.enter()
        defer { recorder?.leave() }
        return jobs.apply(batch, to: &applier, recorder: recorder, notify: notify) {
            SystemClock.monotonicNanoseconds() >= end
        }
    }
}
