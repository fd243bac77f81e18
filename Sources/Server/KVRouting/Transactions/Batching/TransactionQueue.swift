// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Owns a front end's writes across groups that wait for an earlier one with a common key, and starts them in batches.
final class TransactionQueue {
    /// Transactions of one shape that share keys. One batch of a lane runs at a time.
    private final class Lane {
        var waiting: [QueuedTransaction] = []
    }

    private struct LaneKey: Hashable {
        let key: DatabaseKey
        let shape: QueuedTransaction.Shape
    }

    /// The lane of each key, and how many queued or running transactions have registered the key. No dictionary here is
    /// iterated.
    private var lanes: [LaneKey: (lane: Lane, count: Int)] = [:]
    /// The lanes whose next batch can start.
    private var ready: [Lane] = []
    /// Batches run on internal connections, so that no client can delay or end the transactions of others.
    private var idleRouters: [ConnectionRouter] = []
    /// The keys that still had elements after a batch of pops, each with the time in milliseconds at which that hint
    /// expires.
    private var backlogs: [DatabaseKey: UInt64] = [:]

    private static var maximumCount: Int { 1024 }
    private static var maximumBytes: Int { 256 << 10 }
    private static var backlogMilliseconds: UInt64 { 200 }

    var hasWork: Bool { !ready.isEmpty }

    /// Runs the command of an operation, together with those of other clients if possible.
    ///
    /// - Parameter isFinal: See ``QueuedTransaction/isFinal``.
    func run(
        _ command: KVCommand, in operation: GroupOperation, isFinal: Bool = true,
        completion: @escaping (TransactionCoordinator.Result) -> Void
    ) {
        guard
            let new = QueuedTransaction(
                command, in: operation, isFinal: isFinal, completion: completion)
        else {
            return TransactionCoordinator.runRequest(command, in: operation, completion: completion)
        }
        let keys: [LaneKey] = new.keys.map { LaneKey(key: $0, shape: new.shape) }
        let lane: Lane = keys.lazy.compactMap { self.lanes[$0]?.lane }.first ?? addLane()
        lane.waiting.append(new)
        for key in keys where lanes[key]?.lane ?? lane === lane {
            lanes[key, default: (lane, 0)].count += 1
            new.listedKeys.append(key.key)
        }
    }

    /// Call it after the requests and replies of an iteration, so that those which came together run together.
    func startBatches(makeRouter: () -> ConnectionRouter) {
        for lane in exchange(&ready, with: []) {
            let members: [QueuedTransaction] = takeBatch(from: lane)
            guard !members.isEmpty else {
                if !lane.waiting.isEmpty { ready.append(lane) }
                continue
            }
            let router: ConnectionRouter = idleRouters.popLast() ?? makeRouter()
            assert(router.operation == nil, "an internal connection runs one batch at a time")
            TransactionBatch(members, on: router) { [weak self] outcomes in
                self?.idleRouters.append(router)
                self?.finish(members, with: outcomes, in: lane)
            }.start()
        }
    }

    /// True if a key has just had more elements than pops, so that a blocking pop need not queue for it first.
    func hasBacklog(in keys: [DatabaseKey], at now: UInt64) -> Bool {
        keys.contains { now < backlogs[$0] ?? 0 }
    }

    func noteBacklog(_ exists: Bool, in key: DatabaseKey, at now: UInt64) {
        if backlogs.count >= Self.maximumCount { backlogs = [:] }
        backlogs[key] = exists ? now + Self.backlogMilliseconds : nil
    }

    private func addLane() -> Lane {
        let lane: Lane = Lane()
        ready.append(lane)
        return lane
    }

    private func takeBatch(from lane: Lane) -> [QueuedTransaction] {
        var (members, withdrawn): ([QueuedTransaction], [QueuedTransaction]) = ([], [])
        var byteCount: Int = 0
        for next in lane.waiting.prefix(Self.maximumCount) {
            guard !next.isWithdrawn else {
                withdrawn.append(next)
                continue
            }
            byteCount += next.request.bytes.count
            if let first = members.first,
                members.count >= first.batchLimit || first.shape.kind == .single
                    || byteCount > Self.maximumBytes
            {
                break
            }
            assert(next.shape == (members.first ?? next).shape, "a batch has only one shape")
            members.append(next)
        }
        lane.waiting.removeFirst(members.count + withdrawn.count)
        for member in withdrawn {
            answer(
                member,
                with: .refused(member.request.isPermitted ? .short(.encoded(0..<0)) : .withdrawn))
        }
        return members
    }

    private func finish(
        _ members: [QueuedTransaction], with outcomes: TransactionBatch.Outcomes, in lane: Lane
    ) {
        assert(outcomes.results.count == members.count, "every member is answered or queued again")
        lane.waiting.insert(
            contentsOf: zip(members, outcomes.results).filter { $1 == nil }.map(\.0), at: 0)
        // Give each waiting transaction its own lane. Otherwise each would wait for the timeouts of all before it.
        if outcomes.hasTimedOut {
            if !lane.waiting.isEmpty { cover(.queueSplitAfterTimeout) }
            for member in exchange(&lane.waiting, with: []) {
                unlist(member)
                addLane().waiting = [member]
            }
        }
        for case (let member, let result?) in zip(members, outcomes.results) {
            answer(member, with: result)
        }
        if !lane.waiting.isEmpty { ready.append(lane) }
    }

    private func answer(_ member: QueuedTransaction, with result: TransactionCoordinator.Result) {
        unlist(member)
        if !member.operation.hasEnded { member.completion(result) }
    }

    private func unlist(_ member: QueuedTransaction) {
        for name in exchange(&member.listedKeys, with: []) {
            let key: LaneKey = LaneKey(key: name, shape: member.shape)
            lanes[key]?.count -= 1
            if lanes[key]?.count == 0 { lanes[key] = nil }
        }
    }
}
