// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine

/// Keeps the ``Successor`` in a former primary's ``MemberView`` current, and tells the clients when there is a new one.
final class ClientRedirector {
    /// What the successor was built from.
    private struct Basis: Equatable {
        let cluster: String
        let layout: ClientLayout?
        let isFrozen: Bool
        let places: [MemberPlace]
        let isSharded: Bool
    }

    private unowned let backEnd: BackEnd
    private var basis: Basis?
    /// The latest layout that a peer has described.
    private var described: (peer: String?, layout: ClientLayout)?
    /// False until the first look at the record, before which the node has had no clients to lose.
    private var hasStarted: Bool = false

    init(_ backEnd: BackEnd) { self.backEnd = backEnd }

    func learn(_ status: RegionStatus) {
        if let layout = status.clients, layout.isValid {
            described = (status.record.peer.cluster, layout)
        }
    }

    /// - Parameter record: nil if there is none, and while the member loads a snapshot.
    func follow(_ record: RegionRecord?) {
        guard backEnd.hasCaughtUp else { return }
        let hadClients: Bool = exchange(&hasStarted, with: true)
        guard let record else { return }
        if record.isInCharge { described = nil }
        let (member, new): (MemberState, Basis?) = (backEnd.member, basis(of: record))
        let old: Basis? = exchange(&basis, with: new)
        guard new != old else { return }
        member.changeView {
            [successor = new.map { Successor($0.layout, isFrozen: $0.isFrozen, member) }] in
            $0.successor = successor
        }
        for event in member.takeSentinelEvents() { backEnd.pubSub.publish(event) }
        if hadClients, new != nil, old == nil { backEnd.clients.broadcast(.primaryMoved) }
    }

    private func basis(of record: RegionRecord) -> Basis? {
        guard record.redirectsClients, let cluster = record.peer.cluster else { return nil }
        let member: MemberState = backEnd.member
        let isSharded: Bool = member.view.routing != nil
        // `--standby-of` may name an earlier primary, or an address that only the nodes can reach.
        let address: String? =
            record.peer.addresses.first { !member.options.region.primaryAddresses.contains($0) }
            ?? record.peer.addresses.first
        let layout: ClientLayout? =
            described?.peer == cluster
            ? described?.layout
            : address.map { ClientLayout(cluster: cluster, address: $0, isSharded: isSharded) }
        return Basis(
            cluster: cluster, layout: layout, isFrozen: record.phase == .superseded,
            places: member.locate?() ?? [], isSharded: isSharded)
    }
}
