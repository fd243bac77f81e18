// SPDX-License-Identifier: Apache-2.0

/// A transport that accepts a member only at its address in the log. See `docs/internals/transport.md`.
package protocol AddressedTransport: Transport {
    /// The address that the transport was created to advertise, if any.
    var advertisedAddress: String? { get }
    /// The longest time from the transport's start until a running peer has connected to it.
    var redialInterval: Interval { get }
    /// A member of another cluster that has recently connected to this member, taking it for one of its own peers; nil
    /// if there is none.
    var foreignCaller: Introduction? { get }

    /// Sets the address to advertise, unless the transport has one. It is called before the transport starts.
    func advertise(_ address: String)

    /// Sets the peers as `connect(to:)` does. `version` tells how recent the log is that their addresses come from, so
    /// that two members that disagree about an address can tell which is right. See ``Member/addressVersion``.
    func connect(to peers: [Peer], version: LogEnd)
}

extension Transport {
    var addressed: (any AddressedTransport)? {
        ((self as? PrimaryTransport)?.base ?? self) as? any AddressedTransport
    }
}

extension Member {
    /// How current the addresses in this member's log are: the last entry's term, and the newest configuration's index.
    ///
    /// Of two members, the one with the higher version has every committed configuration that the other has.
    package var addressVersion: LogEnd {
        if case .repairing(let mending) = phase { return mending.addressVersion }
        return replica.map {
            LogEnd(term: $0.core.log.lastTerm, index: $0.core.configurations.newest.index)
        } ?? .zero
    }

    /// Makes the transport advertise the address that this member has in `initialMembers`, if that differs from the
    /// address that it had at bootstrap.
    ///
    /// A changed address means that the data directory has been moved or copied.
    mutating func advertiseIfChanged(since founding: Founding) {
        guard advertisedAddress == nil, founding.isEstablished,
            let own = configuration.initialMembers.first(where: { $0.id == configuration.member }),
            !founding.origin.members.contains(own)
        else { return }
        advertisedAddress = own.address
        actions.append(.advertise(own.address))
    }

    /// Stops this process if the group's configuration gives the member another address than the one that this process
    /// advertises, so that only one process acts as the member.
    /// - Parameter isCertain: Whether to stop even if this process is not ready to serve yet. Normally it goes on,
    ///   because it may be the process at the new address, which also learns of address changes while it starts.
    mutating func stopIfMoved(to address: String, isCertain: Bool = false) {
        guard isReady || isCertain, address != advertisedAddress,
            replica?.core.configuration.members.count != 1
        else { return }
        fail(
            RaftError(
                .directoryUnusable,
                "member \(configuration.member) was moved to \(address), so this process stops; "
                    + "start the member at that address, with \(location) or a copy of it"))
    }

    /// Appends the new address of a group's only member to the log, so that members added later can reach it.
    mutating func moveIfAlone(at now: Moment) {
        guard let advertisedAddress, let members = replica?.core.configuration.members,
            members.map(\.id) == [configuration.member], members[0].address != advertisedAddress
        else { return }
        try? changeMembers(
            [.move(configuration.member, to: advertisedAddress)], after: nil, for: .max, at: now)
    }
}
