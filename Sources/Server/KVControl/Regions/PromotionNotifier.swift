// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine

/// Tells a primary's former primaries to stop, and then reads their descriptions to confirm that they have.
final class PromotionNotifier {
    private final class Contact {
        let cluster: String
        let channel: GroupNumber
        let client: SourceClient
        var hasNotice: Bool = false
        /// Why its latest description confirms no stop.
        var objection: String?
        var confirmation: ClusterDescription?

        init(_ cluster: String, _ channel: GroupNumber, _ client: SourceClient) {
            (self.cluster, self.channel, self.client) = (cluster, channel, client)
        }
    }

    private let member: MemberState
    private unowned let calls: GroupCalls
    private var contacts: [Contact] = []

    init(_ member: MemberState, _ calls: GroupCalls) { (self.member, self.calls) = (member, calls) }

    /// Why former primaries are not confirmed; nil until an attempt has failed.
    var problem: String? {
        let problems: [String] = contacts.compactMap { contact in
            (contact.client.problem ?? contact.objection).map {
                "the old primary \(contact.cluster) has not learned of the promotion: \($0)"
            }
        }
        return problems.isEmpty ? nil : problems.prefix(4).joined(separator: "; ")
    }

    /// Discards the replies so far. Call it when the cluster or this member no longer leads.
    func reset() { contacts = [] }

    /// Sends the requests that are due.
    /// - Returns: The next record, if a former primary has stopped.
    func review(_ record: RegionRecord) -> RegionRecord? {
        let formers: [RegionRecord.Peer] = record.formerPrimaries
        contacts.removeAll { !formers.map(\.cluster).contains($0.cluster) }
        for former in formers {
            guard let contact = former.cluster.flatMap(contact), contact.confirmation == nil else {
                continue
            }
            let isPeer: Bool = former.cluster == record.peer.cluster
            ask(
                contact,
                at: isPeer ? member.options.region.addresses(of: former) : former.addresses,
                record)
        }
        return contacts.compactMap(\.confirmation).first.map {
            record.confirming($0, as: member.clusterName)
        }
    }

    private func contact(with cluster: String) -> Contact? {
        if let known = contacts.first(where: { $0.cluster == cluster }) { return known }
        let used: [GroupNumber] = contacts.map(\.channel)
        guard let channel = RegionChannel.notices.first(where: { !used.contains($0) }) else {
            return nil
        }
        contacts.append(Contact(cluster, channel, SourceClient(member, calls, channel: channel)))
        return contacts.last
    }

    private func ask(_ contact: Contact, at addresses: [String], _ record: RegionRecord) {
        guard !contact.hasNotice else { return confirm(contact, at: addresses) }
        let notice: PromotionNotice = PromotionNotice(
            oldCluster: contact.cluster, from: member.clusterName, record,
            addresses: member.clientAddresses)
        contact.client.send(.promoted(notice), to: addresses) {
            $0
        } completion: { [weak self, weak contact] result in
            guard let contact, case .success = result else { return }
            contact.hasNotice = true
            self?.confirm(contact, at: addresses)
        }
    }

    private func confirm(_ contact: Contact, at addresses: [String]) {
        contact.client.describe(contact.cluster, at: addresses) { [member, weak contact] found in
            guard let contact, let found else { return }
            if found.cluster != contact.cluster {
                contact.objection = "its address leads to cluster \(found.cluster)"
            } else if found.record.isInCharge || found.record.phase == .yielding {
                contact.objection =
                    "it has also taken over, in epoch \(found.record.epoch): keep one of the two, and rejoin the other"
                contact.hasNotice = false
                contact.client.pause(until: member.now + 1000)
            } else {
                (contact.objection, contact.confirmation) = (nil, found)
            }
        }
    }
}
