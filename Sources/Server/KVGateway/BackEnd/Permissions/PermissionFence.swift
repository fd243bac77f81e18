// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Ensures that no write or linearizable read succeeds under permissions whose removal has been acknowledged.
///
/// - A change is acknowledged when every member has applied it, or when the ``StateLease``s from before it have ended.
/// - A member that has applied a change starts no write and answers no read until its front ends have checked them again.
package final class PermissionFence {
    /// nil if the process has no channels to other members.
    package weak var calls: (any MemberCalls)? { didSet { lease.isEnabled = calls != nil } }

    private let member: MemberState
    private let clients: ClientTable
    private let reads: ReadBatcher
    let lease: StateLease
    private var users: UserTable = .empty
    /// For each front end, the reply batch with the current users. It is empty once all have acknowledged theirs.
    private var awaited: [UInt64] = []
    /// By client id, the new permissions of clients whose reads may be pending. Only looked up.
    private var changed: [UInt64: User?] = [:]
    private var waiting: WaitList = WaitList()
    /// The store's time at the previous entry.
    private var storeTime: Int64 = 0
    /// The latest entry that may have taken a permission away, and a time in milliseconds after it was applied.
    private var restriction: (index: LogIndex, appliedBy: UInt64?)?

    init(_ member: MemberState, _ clients: ClientTable, _ reads: ReadBatcher, _ lease: StateLease) {
        (self.member, self.clients, self.reads, self.lease) = (member, clients, reads, lease)
    }

    /// True if no request has to ask ``admit(_:_:)``.
    @inline(__always)
    var isOpen: Bool { awaited.isEmpty && lease.isValid }

    /// - Returns: nil if a request that changes something may start.
    @inline(never)
    func admit(_ request: Request, _ ticket: Ticket) -> Step? {
        // The data groups check the definitions' version of each request in their logs.
        guard !ticket.client.outbox.isLink else { return nil }
        guard awaited.isEmpty else {
            waiting.add(ticket.client)
            return .wait
        }
        return lease.admit(ticket, arrivedAt: min(request.deferredAt, lease.now))
    }

    // MARK: Changes that this member applies

    /// Call it after each entry, once the front ends have been sent its users.
    @inline(__always)
    func applied(_ store: borrowing KVStore, at index: LogIndex, isNext: Bool) {
        if !isNext { lease.revoke() }
        let previous: Int64 = exchange(&storeTime, with: store.storeTime)
        guard member.view.users !== users else { return }
        // A snapshot does not say when the users changed.
        usersChanged(at: index, age: member.clusterTime &- (isNext ? storeTime : previous))
    }

    /// - Parameter age: How many milliseconds ago the change was logged.
    private func usersChanged(at index: LogIndex, age: Int64) {
        let old: UserTable = exchange(&users, with: member.view.users)
        guard !users.keepsAll(of: old), clients.frontEndCount > 0 else { return }
        restriction = (index, nil)
        // The change may have been acknowledged without this member, which has gone on accepting the old passwords.
        let late: UInt64 = UInt64(clamping: age).subtracting(StateLease.milliseconds / 2)
        if late > 0 { clients.broadcast(.recheckLogins(since: member.now.subtracting(late))) }
        awaited = clients.outboxes[..<clients.frontEndCount].map { $0.requestReceipt() }
        reads.suspend()
    }

    /// Takes a front end's notice about one of its connections.
    func permissionsChanged(of client: Client, to user: User?) {
        if !awaited.isEmpty, !client.outbox.isLink { changed.updateValue(user, forKey: client.id) }
    }

    /// Call it after each batch of a front end, whose notices precede the effect of its acknowledgement.
    @inline(__always)
    func receivedBatch() { if !awaited.isEmpty { openIfAcknowledged() } }

    private func openIfAcknowledged() {
        guard zip(clients.outboxes, awaited).allSatisfy({ $0.sequence.acknowledged >= $1 }) else {
            return
        }
        awaited = []
        reads.resume(rechecking: exchange(&changed, with: [:]))
        waiting.scheduleAll()
    }

    // MARK: Changes that this member acknowledges

    /// Calls back when the changes of users that this member has applied are in force on all members.
    func awaitMembers(_ body: @escaping () -> Void) {
        guard let calls, let (index, appliedBy) = restriction,
            member.view.supports(StoreFeature.release4Commands.version),
            appliedBy.map({ member.now < Self.leaseEnd(after: $0) }) ?? true
        else { return body() }
        // The iteration's time may be from before the entry was committed, so the wait starts in the next.
        calls.after(milliseconds: appliedBy == nil ? 1 : 0) { [weak self] in
            guard let self else { return }
            if restriction?.index == index { restriction = (index, appliedBy ?? member.now) }
            askMembers(about: index, until: Self.leaseEnd(after: appliedBy ?? member.now), body)
        }
    }

    private func askMembers(about index: LogIndex, until end: UInt64, _ body: @escaping () -> Void)
    {
        var hasSilentMember: Bool = member.status?.configuration == nil
        let pending: Countdown = Countdown { [weak calls, member] in
            guard hasSilentMember, member.now < end else { return body() }
            calls?.after(milliseconds: end - member.now, body)
        }
        for other in member.status?.configuration?.members ?? []
        where other.id != member.status?.member {
            pending.enter()
            calls?.ask(other.id, .applied(index)) {
                if $0 != .ok { hasSilentMember = true }
                pending.leave()
            }
        }
        pending.leave()
    }

    /// Includes a margin for clock drift.
    private static func leaseEnd(after time: UInt64) -> UInt64 {
        time + StateLease.milliseconds + 100
    }
}

extension UInt64 {
    fileprivate func subtracting(_ other: UInt64) -> UInt64 { self - Swift.min(self, other) }
}
