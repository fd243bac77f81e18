// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Asks the ``NodeEvictor`` to make room for one replica's writes, and decides how long they wait for it.
final class RoomRequests: SharedEviction {
    private let group: GroupNumber
    private let member: MemberState
    private let inFlight: InFlightLimit
    private unowned let calls: GroupCalls
    private let switchboard: Switchboard
    private var isAsking: Bool = false
    /// Since when requests have freed nothing, and until when the latest answer counts as recent, in milliseconds.
    private var failingSince: UInt64?
    private var recentUntil: UInt64 = 0
    private var hasGivenUp: Bool = false

    /// Longer than an election in the group that has the victims.
    private static var timeoutMilliseconds: UInt64 { 3000 }
    private static var recentMilliseconds: UInt64 { 1000 }

    init(
        _ group: GroupNumber, _ member: MemberState, _ inFlight: InFlightLimit, _ calls: GroupCalls,
        _ switchboard: Switchboard
    ) {
        (self.group, self.member, self.inFlight) = (group, member, inFlight)
        self.calls = calls
        self.switchboard = switchboard
    }

    /// True if writes have needed an eviction just now, so that the next one should start before they have to wait.
    var isBusy: Bool { member.now < recentUntil }

    /// - Returns: True if the write can expect room. Clients that wait for ``InFlightLimit`` are then scheduled soon.
    func ask(for bytes: Int, at level: MemoryLevel, by policy: EvictionPolicy) -> Bool {
        guard bytes <= level.limit, level.shortage(for: bytes) > 0 else { return false }
        if !isAsking {
            guard switchboard.memory.read({ !$0.evictableGroups(at: level, by: policy).isEmpty })
            else {
                // The level may be older than the eviction of the last victim.
                guard
                    switchboard.memory.read({ $0.level(level.kind, for: group)?.free ?? .max })
                        >= bytes, level.free < bytes
                else { return false }
                calls.after(milliseconds: 1) { [inFlight] in inFlight.release(0) }
                return true
            }
            if !isBusy { (failingSince, hasGivenUp) = (nil, false) }
            send(.room(group, level.kind, bytes: bytes))
        }
        return !hasGivenUp
    }

    private func send(_ question: EvictionQuestion) {
        isAsking = true
        calls.ask(
            .eviction(question), of: .directory, on: switchboard.node,
            timeout: NodeEvictor.timeoutMilliseconds
        ) { [weak self] reply in
            guard let self else { return }
            (isAsking, recentUntil) = (false, member.now + Self.recentMilliseconds)
            failingSince = reply == nil ? failingSince ?? member.now : nil
            hasGivenUp = member.now >= (failingSince ?? member.now) + Self.timeoutMilliseconds
            inFlight.release(0)
        }
    }
}
