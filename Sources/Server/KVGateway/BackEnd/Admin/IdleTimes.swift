// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import RESP
internal import Raft

/// What one member knows about the use of a key. The names are part of the node protocol.
private struct IdleReport: Codable {
    /// Since the member last read or wrote the key; nil if it does not have the key.
    let milliseconds: Int64?
    let appliedIndex: UInt64
    /// The members of its group.
    let members: [MemberID]
}

/// Answers `OBJECT IDLETIME`.
///
/// Only the member that serves a read knows of it, so every member of the key's group has to answer. Clients delete keys
/// that look idle, so the result may be too low, but never too high.
package final class IdleTimes {
    /// nil if the process has no channels to other members.
    package weak var calls: (any MemberCalls)?

    private let member: MemberState
    /// Since when the members have recorded every access, as far as this one knows, in monotonic milliseconds.
    private var completeSince: UInt64
    private var members: [MemberID] = []
    private var wasReceivingSlots: Bool = false
    private var isInUse: Bool = false

    init(_ member: MemberState) { (self.member, completeSince) = (member, member.now) }

    /// Call it when the store has keys whose earlier accesses no member has recorded.
    func restart() { completeSince = member.now }

    func applied(_ store: borrowing KVStore, at index: LogIndex, isNext: Bool) {
        if !isNext || index.rawValue % 32 == 0 { store.fitAccessTimes(isInUse: isInUse) }
        let isReceiving: Bool = store.isReceivingSlots
        if exchange(&wasReceivingSlots, with: isReceiving) || isReceiving || !isNext { restart() }
    }

    func observe(_ status: NodeStatus) {
        member.node.withStore { $0.fitAccessTimes(isInUse: isInUse) }
        let current: [MemberID] = status.configuration?.members.map(\.id) ?? []
        // A member that has left cannot report its reads.
        if !exchange(&members, with: current).allSatisfy(current.contains) { restart() }
    }

    /// Answers ``MemberQuestion/idleTime(_:in:)``. Returns nil if the group does not serve the key.
    package func report(on key: DatabaseKey) -> KVReply? {
        ownReport(on: key).map { .bytes(.encoding($0)) }
    }

    private func ownReport(on key: DatabaseKey) -> IdleReport? {
        guard key.database < KVStore.databaseCount else { return nil }
        isInUse = true
        return member.node.inspect { store in
            guard store.slots?.serves(key.slot) != false else { return nil }
            store.fitAccessTimes(isInUse: true)
            let bound: Int64 = Int64(clamping: member.now - completeSince)
            return IdleReport(
                milliseconds: store.idleTime(of: key, at: member.clusterTime).map {
                    min($0, bound)
                },
                appliedIndex: member.appliedIndex.rawValue, members: members)
        }
    }

    /// Asks one member of the key's group, and then every member that an answer names.
    func find(for key: DatabaseKey, completion: @escaping (KVReply) -> Void) {
        let shards: (any ShardLayout)? = member.view.shards
        let group: GroupNumber = shards?.owner(of: key.slot) ?? .directory
        let own: MemberID? = member.status?.member
        if group == .directory, members.count == 1, members.first == own,
            let report = ownReport(on: key)
        {
            return completion(Self.reply(from: [report]))
        }
        guard let first = group == .directory ? own : shards?.replicas(of: group)?.first else {
            return completion(Self.unknown(because: "no member of its group is reachable"))
        }
        var (asked, reports): ([MemberID], [IdleReport]) = ([], [])
        var silent: MemberID?
        let all: Countdown = Countdown {
            guard let silent else { return completion(Self.reply(from: reports)) }
            completion(Self.unknown(because: "member \(silent) has not reported its reads"))
        }
        func ask(_ node: MemberID) {
            guard !asked.contains(node) else { return }
            asked.append(node)
            all.enter()
            askMember(node, of: group, about: key) { reply in
                if case .bytes(let bytes) = reply, let report = try? bytes.decoded() as IdleReport {
                    reports.append(report)
                    report.members.forEach(ask)
                } else {
                    silent = node
                }
                all.leave()
            }
        }
        ask(first)
        all.leave()
    }

    private func askMember(
        _ node: MemberID, of group: GroupNumber, about key: DatabaseKey,
        _ body: @escaping (KVReply?) -> Void
    ) {
        if group == .directory, node == member.status?.member { return body(report(on: key)) }
        guard let calls, member.locate?().first(where: { $0.id == node })?.isDown != true else {
            return body(nil)
        }
        calls.ask(node, .idleTime(key, in: group), completion: body)
    }

    /// Some member has applied every acknowledged write, so the one that is furthest ahead knows whether the key exists.
    private static func reply(from reports: [IdleReport]) -> KVReply {
        guard reports.max(by: { $0.appliedIndex < $1.appliedIndex })?.milliseconds != nil,
            let shortest = reports.compactMap(\.milliseconds).min()
        else { return .null }
        return .integer(shortest / 1000)
    }

    private static func unknown(because reason: String) -> KVReply {
        .error(KVError("TRYAGAIN the key's idle time is unknown, because \(reason): retry"))
    }
}
