// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Takes a pipeline's lock in each of its groups, and owns those that may be held.
///
/// It asks all groups at once. It waits for a lock only while it holds none in a higher group, so there is no deadlock.
final class PipelineLocker {
    /// The lock in each group, indexed like the pipeline's parts; nil if that lock is certainly not held.
    private(set) var locks: [PipelineLock?]

    private let pipeline: Pipeline
    private let operation: GroupOperation
    private let footprints: [KeyFootprint]
    /// The parts whose answers are missing.
    private var awaited: [Int] = []
    private var deadline: UInt64 = 0
    private var hasFinished: Bool = false

    /// How long to wait for one group's lock while keys are locked in other groups, in milliseconds.
    private static var timeout: UInt64 { 1000 }

    init(_ pipeline: Pipeline) {
        (self.pipeline, operation) = (pipeline, pipeline.operation)
        locks = pipeline.parts.map { _ in nil }
        footprints = pipeline.parts.map { part in
            var builder: KeyFootprint.Builder = KeyFootprint.Builder()
            for request in part.requests {
                unsafe request.withCall { unsafe builder.add($0, $1, slot: request.slot) }
            }
            return KeyFootprint(builder)
        }
    }

    /// Calls `body` when all locks are held, or gives the pipeline up.
    func start(then body: @escaping () -> Void) {
        operation.onDisconnect = { [self] in
            release(from: 0)
            pipeline.router.links.contention.noteEnd(of: pipeline.router.connection.id)
        }
        operation.pause(checkDeadline)
        deadline = operation.now + Self.timeout
        lock(locks.indices, waits: false, then: body)
    }

    /// Sends the `abort` of a lock on the link that has carried the commands, so that it is applied after them.
    func unlock(
        _ index: Int, by owners: SlotOwners, on link: GroupLink, completion: @escaping () -> Void
    ) {
        guard let lock = locks[index] else { return completion() }
        send(
            .abort(lock.id, slot: lock.footprint.slot), owners.route(to: lock.footprint.slot),
            on: link
        ) { [self] in
            if case .unknown = $0 { cover(.pipelineUnlockInDoubt) }
            if $0.value != nil { locks[index] = nil }
            completion()
        }
    }

    /// Releases locks without waiting. If a step is lost, the ``PipelineLockExpiry`` repeats it.
    func release(from start: Int) {
        for index in start..<locks.count {
            guard let lock = locks[index].take() else { continue }
            operation.post(
                .abort(lock.id, slot: lock.footprint.slot), to: pipeline.parts[index].group)
        }
    }

    private func lock(_ indexes: Range<Int>, waits: Bool, then body: @escaping () -> Void) {
        assert(
            locks[indexes.lowerBound...].allSatisfy { $0 == nil },
            "a pipeline requests a lock only while it holds none in that or a higher group")
        guard !indexes.isEmpty else {
            assert(
                locks.allSatisfy { $0 != nil },
                "commands are sent only after all groups have locked")
            hasFinished = true
            return body()
        }
        let holdsNone: Bool = waits && indexes.lowerBound == 0
        if holdsNone { deadline = operation.now + ConnectionRouter.retryTimeout }
        awaited = Array(indexes)
        operation.gather(indexes, { request($0, waits: waits, $1) }) { [self] answers in
            if holdsNone { deadline = operation.now + Self.timeout }
            guard let (index, answer) = zip(indexes, answers).first(where: { $1.value != .ok })
            else {
                return lock(indexes.upperBound..<locks.count, waits: false, then: body)
            }
            guard case .locked = answer, !operation.isOverdue else { return fail(at: index) }
            guard !pipeline.router.planner.bypassesLocks(afterConflictOf: pipeline) else {
                release(from: 0)
                for request in pipeline.requests { request.runsAlone = true }
                return pipeline.end(resuming: pipeline.requests)
            }
            release(from: index)
            lock(index..<index + 1, waits: true, then: body)
        }
    }

    private func request(
        _ index: Int, waits: Bool, _ done: @escaping (GroupOperation.Answer) -> Void
    ) {
        let links: GroupLinks = pipeline.router.links
        let lock: PipelineLock = PipelineLock(
            id: links.newTransactionID(), waits: waits,
            node: UInt64(links.switchboard.node.rawValue), footprint: footprints[index])
        locks[index] = lock
        let link: GroupLink? = operation.link(to: pipeline.parts[index].group, toLeader: true)
        send(.lock(lock), pipeline.owners.route(to: lock.footprint.slot), on: link) {
            [self] answer in
            awaited.removeAll { $0 == index }
            switch answer {
            case .locked, .unavailable, .refused: locks[index] = nil
            case .unknown: cover(.pipelineLockInDoubt)
            case .value(let reply):
                if case .outdated(let floor) = StepOutcome(reply) {
                    pipeline.router.links.raiseTransactionTime(above: floor)
                }
            }
            done(answer)
        }
    }

    private func checkDeadline() {
        guard !hasFinished else { return }
        let down: Int? = awaited.first {
            operation.table?.availability(of: pipeline.parts[$0].group) == .down
        }
        guard down != nil || operation.now >= deadline else {
            return operation.pause(checkDeadline)
        }
        fail(at: down ?? awaited.first ?? 0)
    }

    private func fail(at index: Int) {
        release(from: 0)
        pipeline.giveUp(at: pipeline.parts[index])
    }

    private func send(
        _ step: TransactionStep, _ route: SlotRoute, on link: GroupLink?,
        completion: @escaping (GroupOperation.Answer) -> Void
    ) {
        let command: KVCommand = KVCommand(step)
        let logged: LogCommand = LogCommand(
            id: command.id, makesDataGrow: false, expands: false, hasScripts: false)
        operation.send(.log(logged), nil, command.encoded, route, on: link, completion: completion)
    }
}
