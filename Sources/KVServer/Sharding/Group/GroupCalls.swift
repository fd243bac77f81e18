// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns the commands that one replica's thread has sent to groups, until they are answered or time out.
final class GroupCalls {
    /// The latest table; nil until the cluster is sharded.
    var table: RoutingTable?
    private let caller: GroupNumber
    private let member: MemberState
    private let switchboard: Switchboard
    private var lastNumber: UInt64
    /// By deadline.
    private var pending: [Call] = []

    private struct Call {
        let number: UInt64
        let node: MemberID
        let deadline: UInt64
        let completion: (KVReply?) -> Void
    }

    /// Longer than a member waits for the outcome of a command.
    private static var timeout: UInt64 { 3500 }

    init(from caller: GroupNumber, _ member: MemberState, _ switchboard: Switchboard, seed: UInt64)
    {
        self.caller = caller
        self.member = member
        self.switchboard = switchboard
        lastNumber = seed
    }

    /// In milliseconds.
    var nextTimeout: UInt64 { pending.first?.deadline ?? .max }

    /// The node to which a group's commands go; nil if none is reachable.
    func node(of group: GroupNumber) -> MemberID? {
        group == .directory || group == caller ? switchboard.node : table?[group]?.replicas.first
    }

    /// Proposes a command in a group. Commands that go through one node take effect in order.
    /// - Parameters:
    ///   - command: nil to count the keys instead.
    ///   - completion: Called later, with nil if the command has failed or its outcome is unknown.
    func call(
        _ group: GroupNumber, on node: MemberID? = nil, _ command: KVCommand?,
        completion: @escaping (KVReply?) -> Void
    ) {
        // The local node refuses a group that it lacks.
        let node: MemberID = node ?? self.node(of: group) ?? switchboard.node
        lastNumber &+= 1
        pending.append(
            Call(
                number: lastNumber, node: node, deadline: member.now + Self.timeout,
                completion: completion))
        let id: GroupCallID = GroupCallID(
            node: switchboard.node, caller: caller, number: lastNumber)
        switchboard.send(.call(id, group, command), to: node)
    }

    func change(_ change: DirectoryChange, completion: @escaping (KVReply?) -> Void) {
        call(.directory, KVCommand(change), completion: completion)
    }

    func finish(_ id: GroupCallID, with reply: KVReply?) {
        guard let index = pending.firstIndex(where: { $0.number == id.number }) else { return }
        pending.remove(at: index).completion(reply)
    }

    func fail(to node: MemberID) { fail { $0.node == node } }

    func expire() { fail { $0.deadline <= member.now } }

    /// Drops the calls, whose closures refer to their callers.
    func discard() { pending = [] }

    private func fail(where hasFailed: (Call) -> Bool) {
        let failed: [Call] = pending.filter(hasFailed)
        pending.removeAll(where: hasFailed)
        for call in failed { call.completion(nil) }
    }
}

/// Owns the directory changes that one caller has proposed recently, so that it does not repeat them too often.
final class RecentChanges {
    private let calls: GroupCalls
    private let member: MemberState
    /// Each with the time in milliseconds from which it may be proposed again.
    private var changes: [(change: DirectoryChange, until: UInt64)] = []

    init(_ calls: GroupCalls, _ member: MemberState) {
        self.calls = calls
        self.member = member
    }

    /// Proposes a change, unless the same one is in flight or has just ended.
    func propose(_ change: DirectoryChange) {
        changes.removeAll { $0.until <= member.now }
        guard !changes.contains(where: { $0.change == change }) else { return }
        changes.append((change, .max))
        calls.change(change) { [weak self] _ in
            guard let self, let index = changes.firstIndex(where: { $0.change == change }) else {
                return
            }
            changes[index].until = member.now + 200
        }
    }
}
