// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVServer
@testable import Raft

@Suite struct `The logged memory limit of a member` {
    @Test func `counts again two seconds after the member has returned`() {
        var presence = MemberPresence()
        func counted(at now: UInt64, absent: Int? = nil) -> [Int] {
            presence.review([1, 2, 3].map(nodeID), unheard: [], at: now) {
                $0 != absent.map(nodeID)
            }
            .map { Int($0.rawValue) }
        }
        #expect(counted(at: 0) == [1, 2, 3])
        #expect(counted(at: 100, absent: 3) == [1, 2])
        #expect(counted(at: 9000, absent: 3) == [1, 2])
        #expect(counted(at: 10_999) == [1, 2])
        #expect(counted(at: 11_000) == [1, 2, 3])
    }

    @Test func `is withdrawn while the member is silent or needs a snapshot`() {
        var progress = Raft.Progress(member: nodeID(2), next: LogIndex(1), now: .zero)
        func isWithdrawn(after silence: Interval) -> Bool {
            MemberPresence.isAbsent(
                FollowerStatus(progress, at: .zero + silence), downAfter: .seconds(5))
        }
        #expect(!isWithdrawn(after: .seconds(1)) && isWithdrawn(after: .seconds(6)))
        _ = progress.startSnapshot()
        #expect(isWithdrawn(after: .seconds(1)))
    }

    @Test func `counts for a new leader as soon as the member has acknowledged it`() {
        var presence = MemberPresence()
        let members = [1, 2, 3].map(nodeID)
        let before = presence.review(members, unheard: [nodeID(3)], at: 0) { _ in true }
        let after = presence.review(members, unheard: [], at: 1) { _ in true }
        #expect(before == [1, 2].map(nodeID) && after == members)
    }
}
