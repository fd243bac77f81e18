// SPDX-License-Identifier: Apache-2.0

/// A replica's part in membership changes: as the member that is asked, as the leader, and as the one that is affected.
struct MembershipState: Sendable {
    var calls: MembershipCalls
    var coordinator = MembershipCoordinator()
    var peers = PeerList()
    var removal = RemovalNotice()
}
