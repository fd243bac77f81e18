// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Sends impossible messages to members. Their only effect may be a closed connection.
final class ForgedMessages: GroupPart {
    /// Delivers a member's last received frame again, with one of its numbers replaced by an impossible value.
    /// - Returns: False if the member does not serve, or has no last frame with such a number.
    func lie(to member: SimulatedMember) -> Bool {
        guard member.isServing, let (frame, sent) = member.lastFrame else { return false }
        let numbers = Self.numbers(of: frame)
        guard let place = world.nemesis.pick(numbers) else { return false }
        var writer = ByteWriter(frame.bytes)
        writer.overwrite(UInt64.max >> world.nemesis.next(below: 12), at: place)
        let lie = Frame(peer: frame.peer, channel: frame.channel, bytes: writer.bytes)
        member.lies.append(lie.bytes)
        // Give the forged frame the original frame's time of sending, because any cluster time in it dates from then.
        group.loops.input(.transport(.received(lie), sent: sent), to: member)
        return true
    }

    /// Handles a frame that a member has rejected. That fails the run, unless the frame was forged
    /// or a downgrade explains it.
    func refuse(_ frame: Frame, _ why: String, by member: SimulatedMember) {
        if let place = member.lies.firstIndex(of: frame.bytes) {
            member.lies.remove(at: place)
            mark(.lieRefused)
            if !group.isHosted, let sender = ids.firstIndex(of: frame.peer) {
                _ = world.transports.reset(sender, member.position)
            }
            return
        }
        if group.upgrades.undoDowngrade(of: member, refusing: frame) { return }
        fail(
            "members understand each other",
            found: "\(member.id) rejected a frame from \(frame.peer): \(why)",
            expected: "a valid message")
    }

    /// The byte offsets of the terms and indexes in a frame.
    private static func numbers(of frame: Frame) -> [Int] {
        guard frame.bytes.count > 1, let kind = WireMessage.Kind(rawValue: frame.bytes[1]) else {
            return []
        }
        let count =
            switch kind {
            case .preVoteReply, .voteGranted, .voteRefused, .readIndexRequest, .forward,
                .forwardAdmitted, .versionQuestion, .versionAnswer, .heartbeatReply,
                .readIndexReply, .snapshotPart, .snapshotReceipt, .stateMark, .haltReport,
                .timeoutNow, .difference,
                .transferRequest:
                1
            case .appendAccepted, .commitNotice, .syncNotice, .heartbeat, .snapshotRequest: 2
            case .preVoteRequest, .voteRequest, .transferVoteRequest: 3
            case .entries, .appendRejected: 4
            case .bootstrap, .membership, .value, .health, .logRepair: 0
            }
        return (0..<count).map { FrameHeader.length + 8 * $0 }
    }
}
