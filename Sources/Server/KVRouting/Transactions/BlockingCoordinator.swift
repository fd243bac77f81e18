// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft
import SwiftRaftNumerics

/// Runs a blocking command whose keys are in several groups.
///
/// It queues in each group like any blocked client, without locks. When it is its turn in one of them, it runs the command
/// without blocking. It keeps its positions meanwhile, and waits again if another client was faster.
final class BlockingCoordinator {
    private let operation: GroupOperation
    private let request: RoutedRequest
    private let logged: LogCommand
    private var command: KVCommand
    /// When the command times out, in milliseconds; `UInt64.max` if it has no timeout.
    private let deadline: UInt64
    /// The groups that it waits in, and the map that they were chosen by.
    private var waitingGroups: Set<GroupNumber> = []
    private var owners: SlotOwners?
    /// Rises when a move makes the command queue again, so that answers to the earlier requests are ignored.
    private var generation: Int = 0
    /// True while the command runs, or during a pause.
    private var isBusy: Bool = false

    init(_ command: KVCommand, _ logged: LogCommand, timeout: Int64, in operation: GroupOperation) {
        (self.command, self.logged, self.operation) = (command, logged, operation)
        request = operation.requests[0]
        deadline = timeout == 0 ? .max : operation.now + UInt64(timeout)
    }

    func start() {
        // A client that has closed its sending side cannot block, but still gets an element that is already there.
        guard !operation.router.connection.isClosing else { return run(isLast: true) }
        let choice: KeyChoice? = KeyChoice(command)
        if choice?.isPop == true,
            operation.router.links.transactions.hasBacklog(
                in: CommandKeys(of: command).names, at: operation.now)
        {
            return run(isLast: false)
        }
        // Waiting creates the consumer of `XREADGROUP`, so it must not begin if another key makes the command fail.
        guard let choice, choice.needsLastIDs || !choice.isPop && !choice.isRead,
            let owners = operation.table?.map.owners
        else { return wait() }
        guard let plan = try? TransactionPlan(choice.survey(), owners) else {
            return run(isLast: true)
        }
        var survey: StampedRead = StampedRead(
            plan: plan, owners: owners, consistency: request.consistency, operation: operation)
        (survey.toLeaders, survey.needsValidation) = (true, { _ in false })
        survey.start { [self] result in
            switch result {
            case .value(let reply) where !reply.elements.contains(where: \.isError):
                if choice.isRead {
                    command = choice.resolvingLastIDs(by: reply.elements)
                } else if reply.elements.contains(where: \.isNull) {
                    return run(isLast: false)
                }
                wait()
            case .value: retry(plan.parts[0].group, after: .unavailable, start)
            case .conflict: retry(plan.parts[0].group, after: .locked, start)
            case .failed(let group, let answer): retry(group, after: answer, start)
            }
        }
    }

    private func wait() {
        isBusy = false
        let bytes: [UInt8] = command.encoded
        guard !operation.router.connection.isClosing, let current = operation.table?.map.owners,
            let all = try? BlockingRequest(
                logged.id, Array(bytes.dropFirst(LogCommand.headerBytes)))
        else { return operation.end(with: [.short(.encoded(0..<0))]) }
        guard request.isPermitted else { return end(with: .withdrawn) }
        guard operation.now < deadline else { return timeOut() }
        let slots: [UInt16] = all.keys.map { KeySlot.of($0.name) }
        if let old = exchange(&owners, with: current),
            slots.contains(where: { old[$0].group != current[$0].group })
        {
            operation.releaseHolders()
            operation.restartDeadline()
            (waitingGroups, generation) = ([], generation + 1)
        }
        for slot in slots where !isBusy && waitingGroups.insert(current[slot].group).inserted {
            let group: GroupNumber = current[slot].group
            let turn: TurnRequest = TurnRequest(
                keyIndexes: slots.indices.filter { current[slots[$0]].group == group }.map(
                    UInt16.init),
                milliseconds: deadline == .max ? 0 : Int64(clamping: deadline - operation.now))
            let link: GroupLink? = operation.link(to: group, toLeader: false)
            let (sent, time): (Int, UInt64) = (generation, operation.now)
            operation.noteHolder(link)
            operation.send(
                .other, .other(.turn(logged, all, turn)), bytes, current.route(to: slot).spanning,
                on: link
            ) { [self] answer in
                guard sent == generation else { return }
                waitingGroups.remove(group)
                guard !isBusy else { return }
                // A redirect after a long wait comes from a new move, so it gets a new retry deadline.
                if operation.now - time > ConnectionRouter.retryTimeout / 4,
                    operation.isServing(group)
                {
                    operation.restartDeadline()
                }
                receive(answer, from: group)
            }
        }
    }

    private func receive(_ answer: GroupOperation.Answer, from group: GroupNumber) {
        isBusy = true
        switch answer {
        case .value where operation.router.connection.isClosing: wait()
        case .value(.ok): run(isLast: false)
        case .value where deadline == .max: retry(group, after: .unavailable, wait)
        case .value: timeOut()
        case .refused(let text): end(with: .refused(text))
        case .locked, .unavailable: retry(group, after: answer, wait)
        case .unknown:
            cover(.turnInDoubt)
            retry(group, after: answer, wait)
        }
    }

    private func retry(
        _ group: GroupNumber, after answer: GroupOperation.Answer, _ body: @escaping () -> Void
    ) {
        guard request.isPermitted else { return end(with: .withdrawn) }
        operation.noteProgress(in: answer, from: group)
        operation.isOverdue
            ? operation.end(with: [operation.refusal(by: group)]) : operation.pause(body)
    }

    /// Confirms that the keys are empty and unlocked at one point in time, before the client gets a null reply.
    ///
    /// A pop does that in its own survey. A command such as `BLMOVE` needs a separate `EXISTS`.
    private func timeOut() {
        guard KeyChoice(command) == nil,
            let exists = try? KVCommand(
                [Array("EXISTS".utf8)] + CommandKeys(of: command).names.prefix(1).map(\.name))
        else { return run(isLast: true) }
        isBusy = true
        operation.restartDeadline()
        TransactionCoordinator(exists, in: operation) { [self] result in
            result.reply.success == .integer(0) ? end(with: .output(.noArray)) : run(isLast: true)
        }.start()
    }

    private func run(isLast: Bool) {
        isBusy = true

        operation.restartDeadline()
        operation.router.links.transactions.run(command, in: operation, isFinal: isLast) {
            [self] result in
            operation.restartDeadline()
            guard result.reply.success?.isNull == true else { return end(with: result.reply) }
            // A session stamp is used up once the log has a result for it.
            let isRecorded: Bool = if case .done = result { request.identity.isSome } else { false }
            isLast || isRecorded ? end(with: .output(.noArray)) : wait()
        }
    }

    private func end(with reply: Reply) { CrossGroupDispatcher.end(operation, with: reply) }
}
