// SPDX-License-Identifier: Apache-2.0

/// Tracks the peers that the transport must reach: all members, and removed ones that the leader still replicates to.
struct PeerList: Sendable {
    private var peers: [Peer] = []
    /// The configuration and the number of removed members that ``peers`` was computed from; nil before the first update.
    private var source: (step: ConfigurationHistory.Step, removedFollowerCount: Int)?
    private var mayBeStale: Bool = true

    func address(of member: MemberID) -> String? { peers.first { $0.id == member }?.address }

    /// Marks the list of peers as possibly outdated. Call it when the log gains or may have lost a configuration.
    mutating func invalidate() { mayBeStale = true }

    /// A cheap test of whether the list of peers may have changed.
    /// If it is false, ``update(to:removedFollowerCount:isFollower:)`` would return nil.
    @inline(__always)
    func needsUpdate(removedFollowerCount: Int) -> Bool {
        mayBeStale || source?.removedFollowerCount != removedFollowerCount
    }

    /// Returns the peers if they may have changed since the last call.
    /// - Parameters:
    ///   - step: The newest configuration.
    ///   - removedFollowerCount: How many removed members the leader still replicates to.
    ///   - isFollower: Whether this member leads and replicates to the given one.
    mutating func update(
        to step: ConfigurationHistory.Step, removedFollowerCount: Int,
        isFollower: (MemberID) -> Bool
    ) -> [Peer]? {
        mayBeStale = false
        if let source, source.removedFollowerCount == removedFollowerCount, source.step == step {
            return nil
        }
        source = (step, removedFollowerCount)
        let departed = peers.filter { !step.configuration.contains($0.id) && isFollower($0.id) }
        peers = step.configuration.members + departed
        return peers
    }

    /// Makes the next ``update(to:removedFollowerCount:isFollower:)`` return the peers even if they are the same. Call it when
    /// ``Member/addressVersion``, which tells how current their addresses are, has changed.
    mutating func repeatUpdate() { (source, mayBeStale) = (nil, true) }
}
