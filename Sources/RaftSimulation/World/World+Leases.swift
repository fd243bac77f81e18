// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Leaders that answer reads without asking (dissertation §6.4.1).
extension World {
    /// As long as a leader takes itself for the only one, a majority has promised to vote for nobody else. A broken promise
    /// does harm only when somebody is elected at that moment; it is noticed when it is made.
    func judgeLease(
        of leader: SimulatedMember, _ glance: Replica.Glance, at moment: Moment
    ) {
        guard profile.options.core.usesLeases, glance.role == .leader,
            let (end, voters) = leader.replica?.glanceAtLease(at: moment)
        else { return }
        if end <= moment.monotonic {
            return fail(
                "a lease is not used after its end",
                found: "\(leader.id) holds a lease at \(moment.monotonic.nanoseconds) ns",
                expected: "no lease from \(end.nanoseconds) ns on")
        }
        leader.rules.holdsLease(until: end, among: voters)
        let ends = leader.worldTime(end)
        // No promise holds against a successor, however late the order reaches it.
        if logs.ghosts[leader.position].toldSuccessorIn == glance.hardState.term {
            fail(
                "a leader that has told a successor to campaign has no lease",
                found: "\(leader.id) holds a lease until \(ends.nanoseconds) ns",
                expected: "no lease in term \(glance.hardState.term)")
            return
        }
        func keeps(_ voter: MemberID) -> Bool {
            // Who does not run promises anew when it comes back.
            guard voter != leader.id,
                let promise = members.first(where: { $0.id == voter })?.promisedUntil
            else { return true }
            return promise >= ends
        }
        guard !voters.quorumSatisfies(keeps) else { return }
        fail(
            "a lease rests on the promises of a majority",
            found: "\(leader.id) holds a lease until \(ends.nanoseconds) ns, with the promises of "
                + "\(voters.members.map(\.id).filter(keeps))",
            expected: "a majority of \(voters)")
    }
}

extension SimulatedMember {
    /// Until when it votes for nobody but its leader, in the world's time; nil if it does not run.
    fileprivate var promisedUntil: MonotonicTime? {
        (replica?.glanceAtPromise()).map(worldTime)
    }
}
