// SPDX-License-Identifier: Apache-2.0

package import KVGateway
package import KVStateMachine
package import Raft

/// Owns the commands that one replica's thread has sent to groups, until they are answered or time out.
package final class GroupCalls: MemberCalls {
    /// The latest table; nil until the cluster is sharded.
    package var table: RoutingTable?
    private let caller: GroupNumber
    private let member: MemberState
    private let switchboard: Switchboard
    private var lastNumber: UInt64
    /// By deadline.
    private var pending: [Call] = [] { didSet { nextTimeout = pending.first?.deadline ?? .max } }
    /// In milliseconds. It is stored, so that other modules read it without a call in every iteration.
    package private(set) var nextTimeout: UInt64 = .max

    private struct Call {
        let number: UInt64
        /// nil for a timer.
        let node: MemberID?
        let deadline: UInt64
        let completion: (KVReply?) -> Void
    }

    /// Longer than a member waits for the outcome of a command.
    package static var timeout: UInt64 { 3500 }

    package init(
        from caller: GroupNumber, _ member: MemberState, _ switchboard: Switchboard, seed: UInt64
    ) {
        self.caller = caller
        self.member = member
        self.switchboard = switchboard
        lastNumber = seed
    }

    /// The node to which a group's commands go; nil if none is reachable.
    package func node(of group: GroupNumber) -> MemberID? {
        group == .directory || group == caller ? switchboard.node : table?[group]?.replicas.first
    }

    /// Proposes a command in a group. Commands that go through one node take effect in order.
    /// - Parameters:
    ///   - command: nil to count the keys instead.
    ///   - orderTime: The store's order time, from a caller that runs while an entry is applied.
    ///   - completion: Called later, with nil if the command has failed or its outcome is unknown.
    package func call(
        _ group: GroupNumber, on node: MemberID? = nil, _ command: KVCommand?,
        after orderTime: Int64? = nil, timeout: UInt64 = GroupCalls.timeout,
        completion: @escaping (KVReply?) -> Void
    ) {
        // The caller may have seen an entry that is not completely applied.
        switchboard.clock.observe(orderTime ?? member.node.inspect { $0.orderTime })
        // The local node refuses a group that it lacks.
        let node: MemberID = node ?? self.node(of: group) ?? switchboard.node
        switchboard.send(.call(add(to: node, timeout, completion), group, command), to: node)
    }

    /// Asks one replica. It needs ``StoreFeature/selfHealing``.
    /// - Parameter completion: Called later, with nil if there is no answer.
    package func ask(
        _ question: GroupQuestion, of group: GroupNumber, on node: MemberID,
        timeout: UInt64 = GroupCalls.timeout, completion: @escaping (KVReply?) -> Void
    ) {
        switchboard.send(.question(add(to: node, timeout, completion), group, question), to: node)
    }

    /// The first message to a node that has restarted is lost, because it resets the channel. So there are two attempts.
    package func askAgainIfLost(
        _ question: GroupQuestion, of group: GroupNumber, on node: MemberID, timeout: UInt64,
        completion: @escaping (KVReply?) -> Void
    ) {
        let deadline: UInt64 = member.now + timeout
        ask(question, of: group, on: node, timeout: timeout) { [weak self] reply in
            guard reply == nil, let self, member.now < deadline else { return completion(reply) }
            ask(
                question, of: group, on: node, timeout: deadline - member.now,
                completion: completion)
        }
    }

    package func ask(
        _ node: MemberID, _ question: MemberQuestion, completion: @escaping (KVReply?) -> Void
    ) {
        let (sent, group): (GroupQuestion, GroupNumber) =
            switch question {
            case .clients(let question): (.clients(question), .directory)
            case .applied(let index): (.applied(index.rawValue), .directory)
            case .idleTime(let key, let group):
                (.idleTime(key: key.name, database: key.database), group)
            }
        askAgainIfLost(sent, of: group, on: node, timeout: 1000, completion: completion)
    }

    /// Sends one replica a message that has no answer, and may be lost.
    package func tell(_ question: GroupQuestion, to group: GroupNumber, on node: MemberID) {
        // An unsharded node transmits only while a call is pending.
        ask(question, of: group, on: node, timeout: 100) { _ in }
    }

    package func askState(
        of group: GroupNumber, on node: MemberID, completion: @escaping (ReplicaState?) -> Void
    ) {
        ask(.state, of: group, on: node) { reply in
            guard case .bytes(let bytes) = reply else { return completion(nil) }
            completion(try? bytes.decoded() as ReplicaState)
        }
    }

    package func after(milliseconds: UInt64, _ body: @escaping () -> Void) {
        _ = add(to: nil, milliseconds) { _ in body() }
    }

    /// Returns a closure that any thread can call to complete the call.
    package func awaitReply(timeout: UInt64, _ completion: @escaping (KVReply?) -> Void)
        -> @Sendable (KVReply) -> Void
    {
        let id: GroupCallID = add(to: nil, timeout, completion)
        return { [switchboard] in switchboard.deliver(.result(id, $0)) }
    }

    /// The numbers start at random in each process.
    package func uniqueNumber() -> UInt64 {
        lastNumber &+= 1
        return lastNumber
    }

    private func add(
        to node: MemberID?, _ timeout: UInt64, _ completion: @escaping (KVReply?) -> Void
    ) -> GroupCallID {
        let call: Call = Call(
            number: uniqueNumber(), node: node, deadline: member.now + timeout,
            completion: completion)
        pending.insert(call, at: (pending.lastIndex { $0.deadline <= call.deadline } ?? -1) + 1)
        return GroupCallID(node: switchboard.node, caller: caller, number: call.number)
    }

    package func change(_ change: DirectoryChange, completion: @escaping (KVReply?) -> Void) {
        call(.directory, KVCommand(change), completion: completion)
    }

    package func finish(_ id: GroupCallID, with reply: KVReply?) {
        guard let index = pending.firstIndex(where: { $0.number == id.number }) else { return }
        pending.remove(at: index).completion(reply)
    }

    package func fail(to node: MemberID) { fail { $0.node == node } }

    package func expire() { fail { $0.deadline <= member.now } }

    /// Drops the calls, whose closures refer to their callers.
    package func discard() { pending = [] }

    private func fail(where hasFailed: (Call) -> Bool) {
        let failed: [Call] = pending.filter(hasFailed)
        pending.removeAll(where: hasFailed)
        for call in failed { call.completion(nil) }
    }
}

/// Owns the directory changes that one caller has proposed recently, so that it does not repeat them too often.
package final class RecentChanges {
    private let calls: GroupCalls
    private let member: MemberState
    /// Each with the time in milliseconds from which it may be proposed again.
    private var changes: [(change: DirectoryChange, until: UInt64)] = []

    package init(_ calls: GroupCalls, _ member: MemberState) {
        self.calls = calls
        self.member = member
    }

    /// Whether the record of a new replica on a node is in flight or has just ended.
    package func isAddingReplica(on node: MemberID) -> Bool {
        changes.contains { change, until in
            guard until > member.now, case .replicaAdded(_, let replica) = change else {
                return false
            }
            return replica.node == node
        }
    }

    /// Proposes a change, unless the same one is in flight or has just ended.
    /// - Returns: False in that case.
    @discardableResult
    package func propose(_ change: DirectoryChange) -> Bool {
        changes.removeAll { $0.until <= member.now }
        guard !changes.contains(where: { $0.change == change }) else { return false }
        changes.append((change, .max))
        calls.change(change) { [weak self] _ in
            guard let self, let index = changes.firstIndex(where: { $0.change == change }) else {
                return
            }
            changes[index].until = member.now + 200
        }
        return true
    }
}
