// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Owns the store's values that front ends are sending in place, and limits those that only slow clients keep alive.
package final class ValueLoans {
    /// The bytes of lent values that the store has since replaced or deleted, as of the last check.
    private(set) var orphanedBytes = 0

    private let limit: Int
    private let largeBytes: Int
    private var loans: [UInt64: Loan] = [:]
    private var lastID: UInt64 = 0
    /// In milliseconds.
    private var lastCheck: UInt64 = 0

    /// A value that is kept alive while a front end sends it, and the client that receives it.
    private struct Loan {
        let value: LentValue
        let bytes: LentBytes
        let client: Client
    }

    private static var checkInterval: UInt64 { 250 }

    init(limit: Int, largeBytes: Int) { (self.limit, self.largeBytes) = (limit, largeBytes) }

    /// What a value adds to ``Client/lentBytes``.
    ///
    /// A router cannot copy a large value that has to wait for an earlier reply. So it must not hold that reply back.
    private func weight(of value: LentValue, for client: Client) -> Int {
        value.count > largeBytes && client.outbox.isLink ? 1 : value.count
    }

    /// The bytes of the values that front ends are sending. A value counts once for each reply.
    var lentBytes: Int { loans.values.reduce(0) { $0 + $1.value.count } }  // unordered: a sum

    /// Keeps a value alive until the client's front end returns it.
    func lend(_ value: LentValue, to client: Client) -> LentBytes {
        lastID += 1
        let bytes: LentBytes = unsafe LentBytes(id: lastID, bytes: value.bytes)
        loans[lastID] = Loan(value: value, bytes: bytes, client: client)
        client.lentBytes += weight(of: value, for: client)
        return bytes
    }

    /// Gives the front end of a link its own copies, because the link ends.
    package func copyAll(lentTo frontEnd: Int) {
        var copies: [UnsafeRawPointer?: [UInt8]] = unsafe [:]
        for (_, loan) in loans.sorted(by: { $0.key < $1.key })
        where loan.client.outbox.frontEnd == frontEnd {
            let copy: [UInt8] =
                unsafe copies[loan.value.bytes.baseAddress] ?? Array(loan.value.bytes)
            unsafe copies[loan.value.bytes.baseAddress] = copy
            loan.bytes.replace(by: copy)
        }
    }

    func end(_ id: UInt64, of client: Client) {
        guard let loan = loans.removeValue(forKey: id) else {
            preconditionFailure("loan \(id) was returned twice")
        }
        client.lentBytes -= weight(of: loan.value, for: client)
        client.schedule()
    }

    func endAll(of client: Client) {
        guard client.lentBytes > 0 else { return }
        loans = loans.filter { $0.value.client !== client }
    }

    /// Counts the orphaned values now and then. Above the limit, it evicts the clients that have had them longest.
    ///
    /// Otherwise clients that slowly read what others keep changing could keep any number of old values in memory.
    @inline(__always)
    func check(at now: UInt64) {
        guard !loans.isEmpty || orphanedBytes > 0, now - lastCheck >= Self.checkInterval else {
            return
        }
        lastCheck = now
        evictOldest()
    }

    private func evictOldest() {
        var counted: Set<UnsafeRawPointer?> = unsafe []
        var hasLargeValue: Bool = false
        orphanedBytes = 0
        // The newest first, so that those over the limit are the oldest.
        for (_, loan) in loans.filter(\.value.value.isGivenUp).sorted(by: { $0.key > $1.key }) {
            let address = unsafe loan.value.bytes.baseAddress
            if unsafe counted.contains(address) { continue }
            // One large value is outside the limit, or its reader would never survive a write to its key.
            if loan.value.count > largeBytes, !exchange(&hasLargeValue, with: true) {
                unsafe counted.insert(address)
            } else if orphanedBytes + loan.value.count <= limit {
                unsafe counted.insert(address)
                orphanedBytes += loan.value.count
            } else {
                loan.client.evict(.replacedValues)
            }
        }
    }
}
