// SPDX-License-Identifier: Apache-2.0

/// What a client knows about sharding.
///
/// Every connection starts with `KV.FORWARD`, so any node serves any command. The slots therefore
/// only save a hop between nodes, and outdated slots never make a call fail.
struct SlotRoutes: Sendable {
    /// True once a node has said so. A cluster never stops being sharded.
    var isSharded = false
    private var map: SlotMap?
    /// For each node of the map, its index among the client's endpoints.
    private var endpoints: [Int?] = []
    /// When the slots may be requested again; `.max` while a request is pending.
    private var refreshAt: UInt64 = 0

    private static var refreshInterval: UInt64 { 1_000_000_000 }
    /// The user may lack the permission, and every attempt would be logged.
    private static var intervalAfterRefusal: UInt64 { 30_000_000_000 }

    /// The addresses of the nodes that lead slots.
    var leaders: [String] { map?.nodes ?? [] }

    /// Returns true if the caller is to send `CLUSTER SLOTS` now.
    mutating func beginRefresh(at now: UInt64) -> Bool {
        guard isSharded, now >= refreshAt else { return false }
        refreshAt = .max
        return true
    }

    /// Takes the result of `CLUSTER SLOTS`. Call ``resolve(among:)`` next.
    mutating func endRefresh(_ result: CommandResult, at now: UInt64) {
        refreshAt = now + Self.refreshInterval
        switch result {
        case .success(let reply): map = SlotMap(reply)
        case .failure(let error): if error.isAnswer { refreshAt = now + Self.intervalAfterRefusal }
        }
    }

    /// Finds the leaders among the client's endpoints.
    mutating func resolve(among names: [String]) { endpoints = leaders.map(names.firstIndex) }

    /// The index of the endpoint that leads the request's slot; nil if it is not known.
    func endpoint(for request: ClientRequest) -> Int? {
        guard let map, let node = request.slot.flatMap(map.node) else { return nil }
        return endpoints[node]
    }
}
