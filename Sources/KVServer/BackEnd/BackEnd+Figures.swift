// SPDX-License-Identifier: Apache-2.0

// What the process reads for its status and metrics.
extension BackEnd {
    package var statistics: GatewayStatistics { member.statistics }
    package var trackingStatistics: TrackingStatistics { member.tracking }
    package var isServing: Bool { member.view.isServing && !member.isHalted }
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
}
