// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Runs pipelined commands, each for one group, in two rounds: it locks their keys, and then sends them to all groups at once.
///
/// A group executes them only while it has the lock. So for other clients, all of them happen when the last lock is taken.
final class LockedPipeline: PipelineReceiver {
    private let pipeline: Pipeline
    private let operation: GroupOperation
    private let locker: PipelineLocker
    private let replies: ReplyRouter
    private let connection: ConnectionID
    /// How many of the leading requests this pipeline runs. A group lowers it if their replies would be too long.
    private var count: Int
    /// Indexed by position in the pipeline. No request from `answeredEnd` on has been answered.
    private var isAnswered: [Bool]
    private var answeredEnd: Int = 0
    /// The number of answers that the current attempt still waits for.
    private var missingCount: Int = 0
    private var attempt: UInt8 = 0
    /// The groups that have given up their lock.
    private var lostGroups: Set<GroupNumber> = []

    var byteCount: Int { 0 }

    init(_ pipeline: Pipeline) {
        (self.pipeline, operation, locker) = (
            pipeline, pipeline.operation, PipelineLocker(pipeline)
        )
        (replies, connection) = (pipeline.router.links.replyRouter, pipeline.router.connection.id)
        count = pipeline.requests.count
        isAnswered = Array(repeating: false, count: count)
    }

    func start() {
        pipeline.router.pipeline = self
        // Each group answers this before it grants the lock, because both requests use one link. So `count` is final by
        // then.
        for part in pipeline.parts {
            pipeline.measure(part, on: operation.link(to: part.group, toLeader: true)) { [self] in
                count = min(count, $0)
            }
        }
        locker.start { [self] in
            cover(.pipelineLocked)
            operation.restartDeadline()
            send()
        }
    }

    func receive(_ reply: Reply, _ payload: UnsafeRawBufferPointer, for request: RoutedRequest) {
        if !reply.isTurnedAway {
            unsafe replies.complete(request.reply, with: reply, payload, on: connection)
            noteAnswer(to: request)
        } else if reply.success?.isLocked == true {
            lostGroups.insert(pipeline.owners[request.slot].group)
        }
        countAnswer()
    }

    /// Sends what has not been answered. A group redirects it if the route or the users have changed.
    private func send() {
        assert(missingCount == 0, "an attempt starts only after the previous one is answered")
        guard let owners = operation.table?.map.owners else { return finish() }
        missingCount = 1
        for (index, part) in pipeline.parts.enumerated() where !lostGroups.contains(part.group) {
            for request in part.requests where !request.isPermitted && isPending(request) {
                refuse(request, ErrorText.permissionsChanged)
            }
            let pending: [RoutedRequest] = part.requests.filter(isPending)
            guard let lock = locker.locks[index],
                let link = operation.link(to: part.group, toLeader: false)
            else {
                lostGroups.insert(part.group)
                continue
            }
            missingCount += pending.count + 1
            pipeline.router.attachments.beginChain(
                PipelineLock.chain(of: lock.id, attempt: attempt), on: link)
            pipeline.router.send(pending, by: owners, on: link)
            locker.unlock(index, by: owners, on: link, completion: countAnswer)
        }
        countAnswer()
    }

    private func isPending(_ request: RoutedRequest) -> Bool {
        request.position < count && !isAnswered[request.position]
    }

    private func countAnswer() {
        missingCount -= 1
        guard missingCount == 0 else { return }
        let mayContinue: Bool = pipeline.parts.contains {
            !lostGroups.contains($0.group) && $0.requests.contains(where: isPending)
        }
        guard mayContinue, attempt < .max, !operation.isOverdue else { return finish() }
        attempt += 1
        operation.pause(send)
    }

    /// Ends the pipeline, and returns the unanswered requests at its end to the router.
    ///
    /// An unanswered request before an answered one is refused, because running it now would reorder the two.
    private func finish() {
        locker.release(from: 0)
        for part in pipeline.parts {
            for request in part.requests where request.position < answeredEnd && isPending(request)
            {
                refuse(
                    request,
                    "TRYAGAIN group \(part.group) did not get this pipelined command in time: retry; not executed"
                )
            }
        }
        guard answeredEnd > 0 else { return pipeline.giveUp(at: nil) }
        pipeline.end(
            after: answeredEnd + pipeline.requests[answeredEnd...].prefix(while: \.isMessage).count)
    }

    private func refuse(_ request: RoutedRequest, _ text: String) {
        pipeline.router.complete(request.reply, with: .refused(Array(text.utf8)))
        noteAnswer(to: request)
    }

    private func noteAnswer(to request: RoutedRequest) {
        assert(!isAnswered[request.position], "each request is answered once")
        isAnswered[request.position] = true
        answeredEnd = max(answeredEnd, request.position + 1)
    }
}
