// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Simulates the startup check in which a member asks its peers whether its data directory is a copy of a running
/// member's. Peers answer at once, across partitions too.
final class CopyInquiries: GroupPart {
    /// Gives the `Sendable` closures of a `CopyGuard` access to the simulation. Everything here runs on one thread.
    private struct Starter: @unchecked Sendable {
        unowned let inquiries: CopyInquiries
        unowned let member: SimulatedMember
    }

    /// Creates the startup check that keeps a member's process from running on a copied data directory.
    /// - Parameter isOriginal: False for a second process on a copy of the directory. Peers learn
    ///   only the start id of the original process.
    func copyGuard(for member: SimulatedMember, isOriginal: Bool = true) -> CopyGuard {
        var configuration = NodeConfiguration(member: member.id, initialMembers: group.peers)
        configuration.inquiryAddresses = [member.address]
        let starter = Starter(inquiries: self, member: member)
        return CopyGuard(
            configuration, tag: UInt32(truncatingIfNeeded: member.life),
            inquire: { starter.inquiries.answer(at: $0, about: $1) },
            announce: { if isOriginal { starter.member.start = $0 } })
    }

    private func answer(at address: String, about subject: MemberID) -> InquiryAnswer? {
        guard let peer = members.first(where: { $0.address == address }), peer.isServing,
            let cluster = peer.replica?.cluster
        else { return nil }
        return InquiryAnswer(
            responder: Introduction(cluster: cluster, member: peer.id),
            start: peer.peerStarts[subject])
    }

    /// Records a peer's start id, which identifies its process, on a member that has connected to
    /// that peer. The real handshake does the same.
    func learnStart(of id: MemberID, by member: SimulatedMember) {
        guard let start = members.first(where: { $0.id == id })?.start else { return }
        member.peerStarts[id] = start
    }

    /// Starts a second process on a copy of a running member's directory, and checks that it refuses to start.
    func startCopy(of member: SimulatedMember) {
        guard member.isServing, member.trouble.loss == nil else { return }
        let copy = member.disk.clone()
        copy.kill()
        var writer = LogWriter(
            fileSystem: copy, member: member.id, group: profile.options.group,
            restore: machines.restoration(running: group.versions(of: member), values: nil),
            copyGuard: copyGuard(for: member, isOriginal: false))
        writer.run([.load]) { _ in }
        guard writer.failure == nil else { return }
        fail(
            "a copy of a running member's directory does not start",
            found: "a second process of member \(member.id) started on a copy",
            expected: "the process refuses to start")
    }
}
