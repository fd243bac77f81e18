// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The addresses that a client knows, and the choice of the one to dial next.
struct ServiceAddresses {
    private let seeds: [String]
    /// The seeds, followed by the other members' addresses in the latest directory.
    private(set) var all: [String]
    /// The addresses at which members have answered. They take precedence over a directory's.
    private var confirmed: [MemberID: String] = [:]
    private var position = 0
    /// The leader's address, if the client should dial it next.
    private var preferred: String?
    /// The highest term whose leader the client has tried, so that an unreachable leader is tried once.
    private var followedTerm: UInt64 = 0

    /// - Parameter seeds: At least one address.
    init(_ seeds: [String]) {
        self.seeds = seeds
        all = seeds
    }

    /// Returns the leader's address if it is new, and otherwise each address in turn.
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

    /// Allows another attempt at the current leader, after an established connection has closed.
    mutating func retryLeader() { followedTerm = max(followedTerm, 1) - 1 }

    /// Takes the directory of the connected member.
    /// - Returns: Whether the client should move to the leader.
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
