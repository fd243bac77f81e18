// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import RESP
import Raft

/// Puts one connection's requests on links, and owns them and what the links' back ends know until they are answered.
struct LinkTraffic {
    var attachments: LinkAttachments
    var inFlight: InFlightRequests = InFlightRequests()
    var borrowed: BorrowedValues = BorrowedValues()
    var parts: ReplyAssembly = ReplyAssembly()
    /// Where the latest request has gone.
    private(set) var destination: (group: GroupNumber, isLeader: Bool) = (.directory, false)
    private let connection: ConnectionID

    init(_ connection: Connection) {
        self.connection = connection.id
        attachments = LinkAttachments(connection.id, clientID: connection.info.id)
    }

    /// - Parameter mayBeFollowed: True if the next request for the slot may take the same way without any checks.
    mutating func send(
        _ request: RoutedRequest, _ route: SlotRoute, on link: GroupLink, mayBeFollowed: Bool
    ) {
        destination = (link.group, request.goesToLeader)
        attachments.prepare(
            link, isWrite: request.isWrite && !request.isMessage,
            usesChains: route.definitions != .none)
        if mayBeFollowed, case .slot = request.target, !request.goesToLeader {
            inFlight.open(
                InFlightRequests.Shortcut(
                    link: link, route: route, isForwarded: request.isForwarded,
                    takesWrites: request.isWrite))
        } else {
            inFlight.closeShortcut()
        }
        transmit(request, route, on: link)
    }

    /// Sends one group's part of a ``Pipeline``.
    mutating func send(
        _ requests: [RoutedRequest], by owners: SlotOwners, _ stamp: DefinitionsStamp,
        on link: GroupLink
    ) {
        attachments.prepare(link, isWrite: requests.contains(where: \.isWrite), usesChains: true)
        for request in requests {
            var route: SlotRoute = owners.route(to: request.slot)
            route.definitions = stamp
            transmit(request, request.slots.isEmpty ? route : route.spanning, on: link)
        }
    }

    /// Sends a short command without details in the way of the previous request.
    /// - Returns: False if it has to be routed.
    @inline(__always)
    mutating func follow(
        with request: Request, _ bytes: UnsafeRawBufferPointer, to slot: UInt16, isForwarded: Bool
    ) -> Bool {
        guard let shortcut = inFlight.shortcut, shortcut.route.slot == slot,
            shortcut.isForwarded == isForwarded
        else { return false }
        if case .log(let command) = request.body, command.readConsistency == nil,
            !shortcut.takesWrites
        {
            return false
        }
        let start: Int = shortcut.link.outbox.payload.bytes.count
        unsafe shortcut.link.outbox.payload.bytes.append(contentsOf: bytes)
        shortcut.link.outbox.send(
            Request(
                reply: inFlight.nextNumber, version: request.version, route: shortcut.route,
                bytes: start..<start + bytes.count, body: request.body), slot: connection.index)
        unsafe inFlight.append(request, bytes)
        return true
    }

    @inline(__always)
    func transmit(_ request: Request, _ details: RequestDetails?, on link: GroupLink) {
        if let details, link.isRemote, let large = details.large {
            link.uploads.append(RequestUpload(request, details, large, of: connection))
        } else if let details {
            link.outbox.send(.request(slot: connection.index, request, details))
        } else {
            link.outbox.send(request, slot: connection.index)
        }
    }

    @inline(__always)
    private mutating func transmit(_ request: RoutedRequest, _ route: SlotRoute, on link: GroupLink)
    {
        let start: Int = link.outbox.payload.bytes.count
        if start == 0, request.isLong {
            link.outbox.payload.bytes = request.bytes
        } else {
            link.outbox.payload.bytes += request.bytes
        }
        transmit(
            Request(
                reply: inFlight.nextNumber, version: request.version, route: route,
                bytes: start..<start + request.bytes.count, body: request.body), request.details,
            on: link)
        request.link = link
        inFlight.append(request)
    }

    /// Takes a value that a local replica has lent.
    /// - Parameter mayKeep: False if it has to be copied, because it could hold back a reply that precedes it.
    mutating func borrow(_ value: LentBytes, from link: GroupLink, mayKeep: Bool) -> Reply {
        guard !mayKeep else { return .lent(borrowed.add(value, from: link)) }
        var encoded: [UInt8] = []
        let start: Int = ReplyWriter().bulk(ofCount: value.count, to: &encoded)
        unsafe value.withBytes { unsafe encoded.insert(contentsOf: $0, at: start) }
        link.endLoan(value.id, of: connection)
        return .buffer(encoded)
    }

    /// Tells each group how much output waits, so that it holds further replies back.
    /// - Parameters:
    ///   - early: The replies that wait for an earlier one. They do not count in the group that owes that one.
    ///   - excusedLoans: See ``ExcusedBytes/lent``.
    mutating func reportBacklog(unsent: Int, early: Int, excusedLoans: Int, _ watch: MergedWatch?) {
        let awaited: GroupLink? = early > 0 ? inFlight.firstLink : nil
        attachments.reportBacklog(excusedLoans: excusedLoans) {
            unsent + ($0 === awaited ? 0 : early) + (watch?.heldBytes(from: $0) ?? 0)
        }
    }
}
