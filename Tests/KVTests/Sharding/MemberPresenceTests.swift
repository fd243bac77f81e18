// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVServer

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

    @Test func `counts for a new leader as soon as the member has acknowledged it`() {
        var presence = MemberPresence()
        let members = [1, 2, 3].map(nodeID)
        let before = presence.review(members, unheard: [nodeID(3)], at: 0) { _ in true }
        let after = presence.review(members, unheard: [], at: 1) { _ in true }
        #expect(before == [1, 2].map(nodeID) && after == members)
    }
}
