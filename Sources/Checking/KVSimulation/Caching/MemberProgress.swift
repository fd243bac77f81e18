// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// Follows the states that one incarnation of a member applies.
final class MemberProgress {
    let id: MemberID
    private(set) var applied: LogIndex?
    private let coverage: CachingCoverage
    private var expiredFields: Int = 0

    init(_ id: MemberID, _ coverage: CachingCoverage) {
        self.id = id
        self.coverage = coverage
    }

    func hasApplied(_ index: LogIndex?) -> Bool {
        guard let index, let applied else { return false }
        return index <= applied
    }

    /// Observes the state after an entry or a snapshot.
    /// - Returns: True if the member has skipped entries, so that the state comes from a snapshot.
    func observe(_ store: borrowing KVStore, at index: LogIndex) -> Bool {
        let isSnapshot: Bool = applied.map { index > $0.next } ?? false
        applied = index
        if store.expiredFieldCount > expiredFields { coverage.reach(.fieldExpired) }
        expiredFields = store.expiredFieldCount
        guard isSnapshot else { return false }
        for database in FieldExpiryWorkload.databases
        where store.fieldExpiryStatistics(in: database).fields > 0 {
            coverage.reach(.fieldsInSnapshot)
        }
        return true
    }
}
