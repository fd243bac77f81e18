// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVStateMachine

struct LeaseTableTests {
    private let table = LeaseTable(limit: 100)

    @Test func `the id of a lease that has ended stays inactive while others come and go`() {
        let ended = ValueLease(in: table, isUrgent: false).id
        for _ in 0..<5000 {
            withExtendedLifetime(ValueLease(in: table, isUrgent: false)) {
                #expect(table.isActive($0.id) && !table.isActive(ended))
            }
        }
    }

    @Test func `leases are found after the table has grown`() {
        let leases = (0..<3000).map { _ in ValueLease(in: table, isUrgent: false) }
        #expect(leases.allSatisfy { table[$0.id] === $0 })
    }
}
