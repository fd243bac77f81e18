// SPDX-License-Identifier: Apache-2.0

/// Decides as which kind of Redis server a member appears to one connection.
///
/// A member is a data node and a Sentinel at the same address. Most clients accept that. StackExchange.Redis requires
/// `redis_mode:sentinel` from a Sentinel and anything else from a data node. It sends `SENTINEL MASTERS` to both before
/// `INFO`, but `CLIENT` and `CONFIG` only to data nodes.
package struct ClientView {
    /// True if the connection came in on the Sentinel port.
    package var isOnSentinelPort = false
    /// True if it came in on the client port, to which cluster clients are sent.
    var isOnClientPort: Bool = false
    /// True if the cluster is sharded and the client has to route by itself.
    package var isClusterClient = false
    /// True after `KV.FORWARD`.
    var isForwarded: Bool = false
    private var hasSentSentinel = false
    private var isDataClient = false

    /// False if the client asks every master for its own keys.
    var seesAllKeys: Bool { isForwarded || !isClusterClient }

    /// True if the client treats this member as nothing but a Sentinel.
    var expectsSentinel: Bool { hasSentSentinel && !isDataClient }

    /// The `redis_mode` that the client sees.
    var mode: String { isClusterClient ? "cluster" : expectsSentinel ? "sentinel" : "standalone" }

    /// True if a catch-all pattern such as `*` includes Sentinel's events. An application that listens to all of its own
    /// channels must not receive them.
    var wantsAllSentinelEvents: Bool { isOnSentinelPort || hasSentSentinel }

    /// True if the member reports the master role to this client; see ``ReplicationRole``.
    func seesMaster(onLeader isLeader: Bool) -> Bool { isLeader || !isOnSentinelPort }

    mutating func noteSentinelCommand() { hasSentSentinel = true }

    /// Records a command that StackExchange.Redis never sends to a Sentinel.
    mutating func noteDataCommand() { isDataClient = true }
}
