// SPDX-License-Identifier: Apache-2.0

// What the process reads for its status and metrics.
extension BackEnd {
    package var statistics: GatewayStatistics { member.statistics }
    package var trackingStatistics: TrackingStatistics { member.tracking }
    package var view: MemberView { member.view }
    /// How often an entry has been applied during a query, and during another long read.
    package var readOverlaps: (queries: Int, others: Int) { longReads.overlaps }
    package var isServing: Bool { member.view.isServing && !member.isHalted }
    /// The approximate memory that is held for clients.
    package var heldBytes: Int { memory.heldBytes + clients.readAheadBytes }
    var inFlightBytes: Int { inFlight.bytes }
    var collectedBytes: Int { memory.collectedBytes }
    /// The number of connections of all front ends.
    package var connectionCount: Int { member.connectionCount }
    /// The cluster's limit on data in bytes; nil if there is none.
    package var datasetLimit: Int? { dataLimit.configured }
    /// The cluster's limit on the memory of keys in bytes; nil if there is none.
    package var keyLimit: Int? { dataLimit.keys.configured }
    /// True if no request is waiting or in flight.
    package var isIdle: Bool { clients.all.allSatisfy(\.isIdle) && blocked.count == 0 }
    /// True from the arrival of a client's blocking command until its outcome.
    package func isBlocked(clientID: UInt64) -> Bool { blocked.contains(clientID: clientID) }

    package func currentIndexStatus() -> IndexStatus {
        member.reviewIndexes()
        return member.indexes.status
    }

    /// The observer must not call the node.
    package func observeIndexes(_ body: @escaping (_ old: IndexStatus, _ new: IndexStatus) -> Void)
    {
        member.indexes.onChange = body
    }
}
