// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Chooses the groups and the links for a request of a ``ConnectionRouter``. It owns nothing.
struct RequestPlacer {
    let router: ConnectionRouter

    /// True if a new request can be sent at once, and would not be answered by ``place(_:)``.
    func isPlaceable(_ request: RoutedRequest) -> Bool {
        let connection: Connection = router.connection
        guard let table = connection.context.view.routing, !request.isLong,
            connection.socket.lingersUntil == nil, downGroup(of: request, table) == nil
        else { return false }
        if case .slot = request.target { return true }
        return !request.needsOperation(in: table)
            && request.slots.first.flatMap { table.refusal(of: $0, isForwarded: true) } == nil
    }

    /// Answers a waiting request if its group is down, or if it only serves a client that has left.
    /// - Returns: True if it has been answered.
    func dismiss(_ request: RoutedRequest, _ table: RoutingTable) -> Bool {
        guard router.connection.socket.lingersUntil != nil,
            request.isWaiting || request.body.commandID?.kind == .read
        else { return refuseIfDown(request, table) }
        answer(request, with: .short(.encoded(0..<0)))
        return true
    }

    /// - Returns: True if the request has been refused.
    func refuseIfDown(_ request: RoutedRequest, _ table: RoutingTable) -> Bool {
        guard let group = downGroup(of: request, table) else { return false }
        fail(
            request,
            table[group]?.replicas.isEmpty == false
                ? ErrorText.noMajority(group) : ErrorText.unreachable(group))
        return true
    }

    /// A group whose majority the request needs, and should not wait for.
    private func downGroup(of request: RoutedRequest, _ table: RoutingTable) -> GroupNumber? {
        guard table.hasOutage || request.isOverdue, request.consistency == .linearizable else {
            return nil
        }
        if case .other(.subscribe) = request.details { return nil }
        let groups: [GroupNumber] =
            request.target == .allGroups
            ? table.groupsWithKeys(isForwarded: request.isForwarded).map(\.id)
            : request.groups(by: table.map.owners)
        return groups.first { availability(of: $0, for: request, table) == .down }
    }

    /// A silent group counts as electing, and an overdue request waits for no election.
    @inline(__always)
    func availability(of group: GroupNumber, for request: RoutedRequest, _ table: RoutingTable)
        -> RoutingTable.Availability
    {
        let known: RoutingTable.Availability = table.availability(of: group)
        guard known == .electing || known == .serving && router.links.isSilent(group) else {
            return known
        }
        return request.isOverdue && request.consistency == .linearizable ? .down : .electing
    }

    /// True if requests that were in flight together now take several rounds, because the move that redirected them has ended.
    func areDivided(_ requests: [RoutedRequest]) -> Bool {
        guard let owners = router.connection.context.view.routing?.map.owners else { return false }
        let first: GroupNumber? = requests.first?.group(by: owners)
        return requests.contains {
            let group: GroupNumber? = $0.group(by: owners)
            return group == nil ? !$0.slots.isEmpty : router.keepsOrder && group != first
        }
    }

    /// Sends a request by the current table, or answers it with an error.
    func place(_ request: RoutedRequest) {
        guard let table = router.connection.context.view.routing else { return }
        switch request.target {
        case .directory, .definitions: preconditionFailure("a request for the directory was routed")
        case .message:
            router.send(request, .none, on: router.links.link(to: .directory, on: table.node))
        case .replica(let group):
            router.send(request, .none, on: router.links.link(to: group, on: table.node))
        case .slot(let slot): place(request, in: slot, table)
        case .keys: place(request, in: request.slots.first ?? 0, table)
        case .allGroups: placeInAllGroups(request, table)
        case .writtenGroups: spread(request, over: groupsToWaitFor(table), table)
        }
    }

    @inline(__always)
    private func place(_ request: RoutedRequest, in slot: UInt16, _ table: RoutingTable) {
        let run: SlotOwners.Run = table.map.owners[slot]
        if let error = table.refusal(of: slot, isForwarded: request.isForwarded) {
            return fail(request, error)
        }
        guard let group = table[run.group],
            let link = request.goesToLeader
                ? router.links.leaderLink(to: group) : router.links.link(to: group)
        else { return }
        if case .other(.subscribe) = request.details {
            router.subscriptions.add(slot, run.group, link)
        }
        let route: SlotRoute = SlotRoute(slot: slot, epoch: run.epoch)
        router.send(request, request.slots.isEmpty ? route : route.spanning, on: link)
    }

    /// The groups that `WAIT` asks: those that the connection has written to, or else any one.
    func groupsToWaitFor(_ table: RoutingTable) -> [RoutingTable.Group] {
        let written: [RoutingTable.Group] = router.attachments.writtenGroups.compactMap {
            table[$0]
        }
        return written.isEmpty
            ? [table.groups.last(where: table.isServing) ?? table.groups[0]] : written
    }

    private func placeInAllGroups(_ request: RoutedRequest, _ table: RoutingTable) {
        if let databases = request.flush?.nextDatabases, !databases.isEmpty {
            return flush(databases, for: request, table)
        }
        let generation: UInt32 = router.connection.context.view.ledSlots.generation
        guard
            request.isForwarded
                || exchange(&request.generation, with: generation) ?? generation == generation
        else { return fail(request, ErrorText.layoutChanged) }
        let groups: [RoutingTable.Group] = table.groupsWithKeys(isForwarded: request.isForwarded)
        guard !request.isRead else { return spread(request, over: groups, table) }
        request.flush =
            request.flush ?? FlushProgress(of: request.body.commandID, in: groups, table)
        guard let next = request.flush?.nextGroups(in: table.map) else {
            return fail(request, ErrorText.notServed(.allGroups))
        }
        spread(request, over: table.groups.filter { next.contains($0.id) }, table)
    }

    private func flush(_ databases: [UInt8], for request: RoutedRequest, _ table: RoutingTable) {
        var parts: [(command: KVCommand, route: SlotRoute, link: GroupLink)] = []
        for database in databases {
            let slot: UInt16 = DatabaseSlot.of(database)
            let owner: GroupNumber = table.map.owners[slot].group
            guard table.availability(of: owner) != .down, let group = table[owner],
                let link = request.goesToLeader
                    ? router.links.leaderLink(to: group) : router.links.link(to: group),
                let command = try? KVCommand([Array("flushdb".utf8)], database: database)
            else { return fail(request, ErrorText.noMajority(owner)) }
            parts.append((command, table.map.owners.route(to: slot), link))
        }
        let fanOut: FanOut = FanOut(request, partCount: parts.count, table.map.owners)
        for (command, route, link) in parts {
            router.send(fanOut.makePart(command), route, on: link)
        }
    }

    private func spread(
        _ request: RoutedRequest, over groups: [RoutingTable.Group], _ table: RoutingTable
    ) {
        if let lost = groups.first(where: \.replicas.isEmpty) {
            return fail(request, ErrorText.unreachable(lost.id))
        }
        let fanOut: FanOut = FanOut(request, partCount: groups.count, table.map.owners)
        router.links.searches.add(fanOut, of: router)
        if groups.isEmpty { finish(fanOut) }
        for group in groups {
            // Only the replica that took a write knows its index.
            let written: GroupLink? =
                request.target == .writtenGroups
                ? router.attachments.lastWrittenLink(to: group) : nil
            guard
                let link = written
                    ?? (request.goesToLeader
                        ? router.links.leaderLink(to: group) : router.links.link(to: group))
            else { continue }
            router.send(
                fanOut.makePart(), SlotRoute(slot: SlotRoute.wholeGroup, epoch: group.digest ?? 0),
                on: link)
        }
    }

    /// Answers a request for several groups, or sends it again.
    func finish(_ fanOut: FanOut) {
        guard !router.links.searches.beginMerge(of: router.connection.id) else { return }
        guard let reply = fanOut.reply(choosingBy: router.connection.info.commandCount) else {
            // A ``GroupFence`` sends its read again by itself.
            if fanOut.request.isRead, let completion = fanOut.request.completion.take() {
                return completion(.redirected([]))
            }
            return fanOut.isRedirected || !fanOut.request.isPermitted
                ? router.redirect(fanOut.request) : place(fanOut.request)
        }
        answer(fanOut.request, with: reply)
    }

    /// Places a request that has waited, unless it has become pointless.
    func resend(_ request: RoutedRequest) {
        if router.connection.isClosing, request.isWaiting {
            answer(request, with: .short(.encoded(0..<0)))
        } else if !request.isPermitted {
            fail(request, ErrorText.permissionsChanged)
        } else if router.connection.context.now >= request.deadline {
            fail(
                request,
                request.goesToLeader
                    ? ErrorText.locked(home: nil) : ErrorText.notServed(request.target))
        } else {
            request.sentAt = router.connection.context.now
            place(request)
        }
    }

    /// Stops the work on a read of all groups. It ends when each group has answered or turned away its part.
    /// - Parameter error: nil if it will be sent again.
    func cancelFanOut(with error: KVError?) {
        if let merged = router.links.searches.stopMerge(of: router.connection.id) {
            merged.cancel(with: error)
            return finish(merged)
        }
        for (_, part) in router.traffic.inFlight.suffix() {
            guard let fanOut = part.fanOut, let link = part.link else { continue }
            fanOut.cancel(with: error)
            guard router.connection.context.view.supports(StoreFeature.pipelineLocks.version),
                router.attachments.contains(link)
            else { continue }
            router.notify(.breakChain, on: link)
            router.attachments.breakChain(on: link)
        }
    }

    func answer(_ request: RoutedRequest, with reply: Reply) {
        guard let completion = request.completion.take() else {
            return router.complete(request.reply, with: reply)
        }
        completion(reply)
    }

    private func fail(_ request: RoutedRequest, _ text: String) {
        if request.flush?.hasBegun == true {
            cover(.flushHalfDone)
            return answer(request, with: .failed(.outcomeUnknown))
        }
        answer(request, with: .refused(Array(text.utf8)))
    }
}
