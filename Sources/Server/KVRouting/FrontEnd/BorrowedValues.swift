// SPDX-License-Identifier: Apache-2.0

internal import KVGateway

/// Owns the list of the values that local replicas have lent to one connection.
struct BorrowedValues {
    /// By the id that the connection knows. Only looked up.
    private var loans: [UInt64: (link: GroupLink, id: UInt64)] = [:]
    /// Above the ids of the directory's loans.
    private var lastID: UInt64 = 1 << 63

    /// - Returns: The value with an id that is unique for the connection.
    mutating func add(_ value: LentBytes, from link: GroupLink) -> LentBytes {
        var own: LentBytes = value
        lastID += 1
        (own.id, loans[lastID]) = (lastID, (link, value.id))
        return own
    }

    /// - Returns: False if the loan is the directory's.
    mutating func end(_ id: UInt64, of connection: ConnectionID) -> Bool {
        guard let loan = loans.removeValue(forKey: id) else { return false }
        loan.link.endLoan(loan.id, of: connection)
        return true
    }
}
