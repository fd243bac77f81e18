// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// Divides the open file limit, so that clients cannot take the descriptors that replicas need.
struct DescriptorBudget {
    /// For the first replica, the peers, the listeners and the event loops.
    static let fixed: Int = 128

    /// The value files that stay open between reads.
    let valueFiles: Int
    let clients: Int
    private let limit: Int = Descriptors.raiseLimit()
    private let requested: Int

    /// - Parameter replicaCount: The number of replicas of data groups.
    init(_ options: ServerOptions, replicaCount: Int) {
        let hasValues: Bool = options.residentMemory != nil
        valueFiles = hasValues ? min(512, limit / 8) : 0
        // A replica has its locks, its log, its crash record, and a snapshot being written, sent or verified. With cold values it
        // also has its manifests and the files that it appends to.
        let replicas: Int = replicaCount * (hasValues ? 11 : 7)
        // Clients, browsers and members may be in a TLS handshake.
        let handshakes: Int = options.tls == nil ? 0 : 4 * TLSReception.capacity
        let free: Int = limit - Self.fixed - handshakes
        requested = options.maximumClients
        clients = max(1, min(requested, max(min(free, 16), free - valueFiles - replicas)))
    }

    func warnIfShort() {
        guard clients < requested else { return }
        Log.shared.write(
            .warning,
            "lowered max-clients to fit the open file limit; raise the limit with ulimit -n",
            ["max_clients": clients, "requested": requested, "open_file_limit": limit])
    }
}
