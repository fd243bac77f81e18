// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine

/// Whose clients `CLIENT LIST` and `PUBSUB` describe.
package enum ClientScope: String, CaseIterable, Sendable {
    case member, cluster
}

/// What one member asks another about its clients. The names are part of the node protocol, from
/// ``StoreFeature/clusterWideClients`` on.
package enum ClientQuestion: Codable, Equatable, Sendable {
    /// The words of a `CLIENT LIST`. The answer is its text.
    case list([[UInt8]])
    /// The answer is an array of the matching names that have subscribers.
    case names(Topic, pattern: [UInt8])
    /// The answer is an array with the number of subscribers of each name.
    case counts(Topic, [[UInt8]])

    /// The approximate size of its arguments.
    var byteCount: Int {
        switch self {
        case .list(let words), .counts(_, let words): words.reduce(0) { $0 + $1.count + 8 }
        case .names(_, let pattern): pattern.count
        }
    }
}

/// What the dashboard asks a member that it cannot reach, through one that it can. The names are part of the node
/// protocol, from ``StoreFeature/release4Commands`` on.
package enum RelayedQuestion: Codable, Equatable, Sendable {
    /// The answer is the body of `GET /v1/cluster`.
    case report
    case slowLog(count: Int)
    /// The words of a `CLIENT LIST` or `CLIENT KILL`.
    case clients([[UInt8]], kills: Bool)
}
