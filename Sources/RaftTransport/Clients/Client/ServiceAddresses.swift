// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The addresses that a client knows, and the choice of the one to dial next.
struct ServiceAddresses {
    private let seeds: [String]
    /// The addresses that the client was created with, followed by the other addresses in the latest member list.
    private(set) var all: [String]
    /// The addresses at which this client has actually reached members. They take precedence over the addresses in the
    /// member list that a service sends.
    private var confirmed: [MemberID: String] = [:]
    private var position = 0
    /// The leader's address, if the client should dial it next.
    private var preferred: String?
    /// The highest term whose leader the client has tried, so that an unreachable leader is tried once.
    private var followedTerm: UInt64 = 0

    /// - Parameter seeds: The service addresses to start with, at least one.
    init(_ seeds: [String]) {
        self.seeds = seeds
        all = seeds
    }

    /// Returns the address to dial: that of a newly learned leader, and otherwise each known address in turn.
    mutating func next() -> String {
        if let address = preferred.take() {
            position = (all.firstIndex(of: address) ?? position) + 1
            return address
        }
        position %= all.count
        defer { position += 1 }
        return all[position]
    }

    mutating func confirm(_ member: MemberID, at address: String) { confirmed[member] = address }

    /// Lets the client dial the current term's leader once more, after an established connection has closed. Otherwise
    /// it tries each term's leader only once.
    mutating func retryLeader() { followedTerm = max(followedTerm, 1) - 1 }

    /// Updates the known addresses from the member list and leader that the connected member has sent.
    /// - Returns: Whether the client should reconnect to the leader.
    mutating func update(_ directory: ServiceDirectory, from member: MemberID) -> Bool {
        all = seeds
        var leader: String?
        for peer in directory.members {
            let address = confirmed[peer.id] ?? peer.address
            if !all.contains(address) { all.append(address) }
            if peer.id.rawValue == directory.leader { leader = address }
        }
        guard let leader, directory.term > followedTerm else { return false }
        followedTerm = directory.term
        preferred = directory.leader == member.rawValue ? nil : leader
        return preferred != nil
    }
}
