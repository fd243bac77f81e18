// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine

/// Owns the links on which one connection tracks keys, and flushes the client's cache when one no longer covers them.
///
/// The replica that answers a read also sends its invalidation, so the two stay in order.
final class GroupTracking {
    private unowned let router: ConnectionRouter
    private var settings: TrackingSettings = TrackingSettings()
    /// Each with a checksum of its group's slots and databases at the last flush.
    private var links: [(link: GroupLink, digest: UInt32?)] = []

    init(_ router: ConnectionRouter) { self.router = router }

    /// Takes the settings of `CLIENT TRACKING ON`.
    func start(_ settings: TrackingSettings) {
        self.settings = settings
        for (link, _) in links { router.notify(.tracking(.started(settings)), on: link) }
        _ = coverAllGroups()
    }

    /// Call it in the batch that has the request.
    func prepare(_ request: RoutedRequest, number: UInt32, on link: GroupLink) {
        guard var tracked = request.tracked else { return }
        if cover(link), settings.mode == .broadcast { flush() }
        tracked.reply = number
        guard !tracked.keys.isEmpty || tracked.fingerprint != nil else { return }
        router.notify(.tracking(.request(tracked)), on: link)
    }

    /// Tracks the keys of one group in a read across groups.
    func track(_ keys: [[UInt8]], on link: GroupLink) {
        _ = cover(link)
        router.notify(.tracking(.request(TrackedRequest(reply: 0, keys: keys))), on: link)
    }

    /// Follows a change of the routes.
    func connect() {
        guard let table = router.connection.context.view.routing else { return }
        var isStale: Bool = false
        links = links.compactMap { link, digest in
            let group: RoutingTable.Group? = table[link.group]
            let isInUse: Bool = group.flatMap(router.links.link) === link
            if !isInUse { router.notify(.tracking(.stopped), on: link) }
            if !isInUse || self.digest(of: link) != digest { isStale = true }
            return isInUse ? (link, self.digest(of: link)) : nil
        }
        if coverAllGroups() || isStale { flush() }
    }

    /// - Parameter wasRefused: True if nothing was read on the link.
    func closed(_ link: GroupLink, wasRefused: Bool) {
        guard links.contains(where: { $0.link === link }) else { return }
        links.removeAll { $0.link === link }
        if !wasRefused { flush() }
        if settings.mode == .broadcast { router.scheduleRetry() }
    }

    /// A broadcast also needs the groups that the connection has not read from.
    /// - Returns: True if a group was not covered before.
    private func coverAllGroups() -> Bool {
        guard settings.mode == .broadcast, let table = router.connection.context.view.routing else {
            return false
        }
        return table.groups.dropFirst().compactMap(router.links.link).count(where: cover) > 0
    }

    /// - Returns: True if the link is new.
    private func cover(_ link: GroupLink) -> Bool {
        guard !links.contains(where: { $0.link === link }) else { return false }
        links.append((link, digest(of: link)))
        router.notify(.tracking(.started(settings)), on: link)
        return true
    }

    private func digest(of link: GroupLink) -> UInt32? {
        guard let table = router.connection.context.view.routing else { return nil }
        return table.map.owners.databaseRuns.filter { $0.group == link.group }.reduce(
            table[link.group]?.digest ?? 0
        ) { $0 &* 31 &+ $1.epoch }
    }

    private func flush() { router.connection.receive(.invalidate(.all)) }
}
