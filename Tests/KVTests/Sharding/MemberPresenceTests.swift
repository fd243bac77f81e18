// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVServer

@Suite struct `The logged memory limit of a member` {
    @Test func `counts again two seconds after the member has returned`() {
        var presence = MemberPresence()
        func counted(at now: UInt64, absent: Int? = nil) -> [Int] {
            presence.review([1, 2, 3].map(nodeID), at: now) { $0 != absent.map(nodeID) }
                .map { Int($0.rawValue) }
        }
        #expect(counted(at: 0) == [1, 2, 3])
        #expect(counted(at: 100, absent: 3) == [1, 2])
        #expect(counted(at: 9000, absent: 3) == [1, 2])
        #expect(counted(at: 10_999) == [1, 2])
        #expect(counted(at: 11_000) == [1, 2, 3])
    }
}
