// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns the clients in `WAIT` and `WAITAOF`, and finds out which members have their writes on disk.
///
/// Only the leader knows how far each member's log is durable. A follower knows that a majority has every committed entry.
/// If its client waits for more, the follower proposes a `KV.DURABLE` query, and the leader answers with a `KV.DURABLE` report.
final class DurabilityWaits {
    /// A client that waits until enough members have an entry.
    private struct Waiter {
        let client: Client
        let completion: (KVReply) -> Void
        let request: DurabilityRequest
        let index: LogIndex
        /// Milliseconds on the monotonic clock.
        let deadline: UInt64
    }

    /// When the node's status is needed next, in milliseconds on the monotonic clock.
    private(set) var nextCheck = UInt64.max

    private let member: MemberState
    private let writes: WriteBatcher
    private var waiters: [Waiter] = []
    /// The leader's latest report.
    private var reported: [OperatorNews.DurableIndex] = []
    private var owesReport = false
    private var awaitsStatus = false
    private var isQuerying = false
    private var nextQuery: UInt64 = 0
    /// The milliseconds between checks. It doubles while clients wait.
    private var interval: UInt64 = 1

    private static var longestInterval: UInt64 { 256 }

    init(_ member: MemberState, _ writes: WriteBatcher) {
        self.member = member
        self.writes = writes
    }

    func begin(
        _ request: DurabilityRequest, for client: Client, completion: @escaping (KVReply) -> Void
    ) {
        // For a client without writes, the count covers everything that it can have read.
        // On a link, another connection may have made its writes in a batch.
        let written: LogIndex =
            client.outbox.isLink
            ? max(member.appliedIndex, client.writes.lastIndex)
            : client.writes.lastIndex
        waiters.append(
            Waiter(
                client: client, completion: completion, request: request,
                index: written == .zero ? member.appliedIndex : written,
                deadline: request.milliseconds.map { $0 == 0 ? 0 : member.now + $0 + 1 } ?? .max))
        (interval, nextQuery, nextCheck) = (1, 0, 0)
    }

    /// Takes the `KV.DURABLE` commands of an applied entry.
    func learn(_ news: OperatorNews.Items) {
        if !news.durableIndexes.isEmpty { reported = news.durableIndexes }
        if news.hasDurabilityQuery, member.view.isLeader { owesReport = true }
        if owesReport || !news.durableIndexes.isEmpty && !waiters.isEmpty { nextCheck = 0 }
    }

    @inline(__always)
    func checkIfDue() {
        if member.now >= nextCheck { requestStatus() }
    }

    private func requestStatus() {
        nextCheck = .max
        guard !awaitsStatus else { return }
        awaitsStatus = true
        member.node.status { [self] status in
            awaitsStatus = false
            check(status)
        }
    }

    private func check(_ status: NodeStatus) {
        // Entries after the commit index may still be replaced.
        let own: LogIndex = min(status.durableIndex, status.commitIndex)
        let known: [OperatorNews.DurableIndex] = status.followers.map {
            ($0.member, min($0.matchIndex, status.commitIndex))
        }
        if owesReport, status.role == .leader { propose(known + [(status.member, own)]) }
        owesReport = false

        let others: [OperatorNews.DurableIndex] = (status.role == .leader ? known : reported).filter
        { $0.member != status.member && status.configuration?.contains($0.member) != false }
        let assured: Int = status.role == .leader ? 0 : Self.othersInEveryMajority(status)
        var needsReport: Bool = false
        waiters.removeAll { waiter in
            let count: Int = max(assured, others.count { $0.index >= waiter.index })
            if finish(waiter, count: count, isOnOwnDisk: own >= waiter.index) { return true }
            if count < waiter.request.otherMembers { needsReport = true }
            return false
        }
        guard let deadline = waiters.map(\.deadline).min() else { return }
        if needsReport, status.role != .leader { query() }
        nextCheck = min(deadline, member.now + interval)
        interval = min(2 * interval, Self.longestInterval)
    }

    /// Replies if the wait is over.
    private func finish(_ waiter: Waiter, count: Int, isOnOwnDisk: Bool) -> Bool {
        let request: DurabilityRequest = waiter.request
        let isMet: Bool =
            count >= request.otherMembers && (isOnOwnDisk || request.needsOwnDisk != true)
        guard isMet || member.now >= waiter.deadline || !waiter.client.wantsEvents else {
            return false
        }
        let others: KVReply = .integer(Int64(count))
        let both: KVReply = .array([.integer(isOnOwnDisk ? 1 : 0), others])
        waiter.completion(request.needsOwnDisk == nil ? others : both)
        return true
    }

    /// The number of other members that have every committed entry; 0 during a membership change.
    private static func othersInEveryMajority(_ status: NodeStatus) -> Int {
        guard status.configuration?.change == nil, status.configuredAt <= status.commitIndex else {
            return 0
        }
        return status.voters.count / 2
    }

    private func query() {
        guard !isQuerying, member.now >= nextQuery,
            member.view.supports(StoreFeature.redis8Commands.version)
        else { return }
        isQuerying = true
        nextQuery = member.now + 4 * interval
        propose([]) { [weak self] _ in self?.isQuerying = false }
    }

    private func propose(
        _ indexes: [OperatorNews.DurableIndex], completion: ((KVReply?) -> Void)? = nil
    ) {
        let words: [String] = ["kv.durable"] + indexes.flatMap { ["\($0.member)", "\($0.index)"] }
        guard let command = try? KVCommand(words.map { Array($0.utf8) }) else {
            preconditionFailure("the store refuses \(words)")
        }
        writes.append(own: command, completion: completion)
    }
}
