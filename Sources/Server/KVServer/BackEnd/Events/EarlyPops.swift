// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Why a blocking command was proposed before its key had an element.
struct EarlyPop {
    /// True if it directly follows a push in the log, so that later waiters cannot overtake it.
    let isCertain: Bool
    let history: EarlyPops.History?

    /// Records the outcome, and returns true if the pop certainly took nothing. An error that lasts recurs when the client is woken.
    func wasInVain(_ result: Result<Applied<KVReply>, ProposalError>) -> Bool {
        if case .failure(.rejected) = result { return true }
        guard case .success(let applied) = result else {
            cover(.earlyPopInDoubt)
            return false
        }
        var isEmpty: Bool = applied.output == .noArray || applied.output == .null
        if case .error = applied.output { isEmpty = true }
        history?.note(hasFound: !isEmpty)
        return isEmpty
    }
}

/// Proposes a waiting client's pop as soon as this member sees a push, which saves the round trip of the push.
///
/// The pop follows the push in the log. If it finds nothing, its client keeps its position and waits again.
final class EarlyPops {
    /// How often one script has failed to add to one key. Such a script triggers ever fewer pops.
    final class History {
        fileprivate var skipsLeft: Int = 0
        private var skips: Int = 0

        func note(hasFound: Bool) {
            skips = hasFound ? 0 : min(2 * skips + 1, 255)
            skipsLeft = skips
        }
    }

    private struct Trigger: Hashable {
        let source: UInt64
        let key: DatabaseKey
    }

    private let member: MemberState
    private let blocked: BlockedClients
    /// The effects on awaited keys that are being gathered, one for each key.
    private var effects: [QueueEffect] = []
    /// Only looked up.
    private var histories: [Trigger: History] = [:]
    private var scannedIndex: LogIndex = .zero

    /// Bounds the keys and the waiters that one push examines. The others are woken when it is applied.
    private static var limit: Int { 256 }

    /// No memory is reserved for the reply to an early pop, so longer pushes have none.
    private static var maximumBytes: Int { 64 << 10 }

    init(_ member: MemberState, _ blocked: BlockedClients) {
        (self.member, self.blocked) = (member, blocked)
    }

    /// Call this directly after a client's command has been added to the batch.
    /// - Parameter mayBeRetry: True if the command may have been executed before.
    @inline(never)
    func follow(_ command: CommandID, _ bytes: UnsafeRawBufferPointer, mayBeRetry: Bool) {
        guard bytes.count <= Self.maximumBytes else { return }
        let arguments: UnsafeRawBufferPointer = unsafe UnsafeRawBufferPointer(
            rebasing: bytes[LogCommand.headerBytes...])
        unsafe QueueEffect.visit(command, arguments, add)
        proposePops(mayBeCertain: !mayBeRetry)
    }

    /// Follows the pushes of other members that have reached the local log.
    @inline(never)
    func followLog() {
        scannedIndex = member.node.visitUncommittedCommands(after: scannedIndex) {
            if $0.remaining <= Self.maximumBytes { QueueEffect.visit(logged: $0, add) }
        }
        proposePops(mayBeCertain: false)
    }

    private func add(_ effect: QueueEffect) {
        guard blocked.queues.isAwaited(DatabaseKey(effect.key, in: effect.database))
        else { return }
        if let source = effect.source {
            let history: History = history(of: source, effect)
            guard history.skipsLeft == 0 else { return history.skipsLeft -= 1 }
        }
        if let index = effects.lastIndex(where: {
            $0.database == effect.database && $0.key == effect.key
        }) {
            effects[index].count = max(0, effects[index].count + effect.count)
        } else if effect.count > 0, effects.count < Self.limit {
            effects.append(effect)
        }
    }

    private func history(of source: UInt64, _ effect: QueueEffect) -> History {
        let trigger: Trigger = Trigger(
            source: source,
            key: DatabaseKey(Array(effect.key.suffix(64)), in: effect.database))
        if let history = histories[trigger] { return history }
        if histories.count == 4096 { histories = [:] }
        let history: History = History()
        histories[trigger] = history
        return history
    }

    private func proposePops(mayBeCertain: Bool) {
        guard !effects.isEmpty else { return }
        defer { effects.removeAll(keepingCapacity: true) }
        // A pop cannot be withdrawn, so it must not be stuck while its client may leave.
        guard member.status?.leader != nil, !member.isStandby, !member.isHalted,
            !member.view.isRetiring, member.view.pause == nil, !blocked.isLeaving
        else { return }
        for effect in effects {
            let key: DatabaseKey = DatabaseKey(effect.key, in: effect.database)
            for queue in blocked.queues.queues(of: key, limit: Self.limit) {
                proposePops(of: queue, after: effect, isCertain: mayBeCertain && effect.isCertain)
            }
        }
    }

    private func proposePops(
        of queue: KeyQueues.KeyQueue, after effect: QueueEffect, isCertain: Bool
    ) {
        var left: Int = effect.count
        for command in queue.commands.prefix(Self.limit)
        where effect.type ?? command.type == command.type {
            if command.stage == .running, command.early?.isCertain == true { continue }
            let isCertain: Bool = isCertain && left == effect.count
            guard left > 0, command.stage == .waiting, !command.isRead, command.turn == nil,
                queue.type ?? command.type == command.type, command.deadline > member.now,
                !command.isStamped
            else { return }
            let early: EarlyPop = EarlyPop(
                isCertain: isCertain, history: effect.source.map { history(of: $0, effect) })
            guard blocked.propose(command, as: early) else { return }
            left -= min(left, max(1, command.share))
        }
    }
}
