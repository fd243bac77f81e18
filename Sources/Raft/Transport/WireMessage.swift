// SPDX-License-Identifier: Apache-2.0

/// Any message that members exchange.
package enum WireMessage: Sendable, Equatable {
    case message(Message)
    case promise(Promise)
    case entries(AppendHeader, [LogEntry])
    case forward(Forward)
    case forwardAdmitted(ForwardAdmitted)
    case bootstrap(BootstrapMessage)
    case versionQuestion(VersionQuestion)
    case versionAnswer(VersionAnswer)
    case snapshotPart(SnapshotPart)
    case snapshotReceipt(SnapshotReceipt)
    case snapshotRequest(SnapshotRequest)
    case stateMark(StateMark)
    case membership(MembershipMessage)
    case haltReport(HaltReport)
    case value(ValueMessage)
    indirect case difference(DifferenceMessage)
    indirect case health(HealthMessage)
    indirect case logRepair(LogRepairMessage)

    /// The channel on which the message is sent.
    package var channel: Frame.Channel {
        switch self {
        case .entries, .forward, .snapshotPart, .value, .difference(.delta), .health(.probe),
            .logRepair:
            .bulk
        case .message, .promise, .forwardAdmitted, .bootstrap, .versionQuestion, .versionAnswer,
            .snapshotReceipt, .snapshotRequest, .stateMark, .membership, .haltReport,
            .difference(.signature), .health(.report):
            .control
        }
    }
}

extension WireMessage {
    /// Returns the event that passes this message to the core; nil if the core does not handle it.
    func event(from sender: MemberID) -> Event? {
        switch self {
        case .message(let message): .received(message, from: sender)
        case .promise(let promise): .receivedPromise(promise, from: sender)
        case .entries(let header, let entries):
            .receivedEntries(header, entries.map(\.stub), from: sender)
        case .forward, .forwardAdmitted, .bootstrap, .versionQuestion, .versionAnswer,
            .snapshotPart, .snapshotReceipt, .snapshotRequest, .stateMark, .membership, .haltReport,
            .value, .health, .logRepair, .difference:
            nil
        }
    }
}

/// Commands that a member forwards to the leader (see ``Outbox``).
package struct Forward: Sendable, Equatable {
    /// Only the leader of this term may append the commands.
    package var term: Term
    /// Identifies the member that accepted the commands from its clients, and that member's incarnation.
    package var stream: StreamID
    /// The position of this message among the sender's messages of forwarded commands in this term, starting at 1.
    package var position: UInt64
    /// The number of forwarded commands in ``bytes``.
    package var count: UInt32
    /// The encoded records of the forwarded commands, back to back.
    package var bytes: [UInt8]
}

/// The leader's acknowledgment that it has accepted a member's forwarded commands through a message position.
package struct ForwardAdmitted: Sendable, Equatable {
    package var term: Term
    package var stream: StreamID
    package var position: UInt64
}

/// A part of a snapshot file, for a member that needs entries which have been compacted.
package struct SnapshotPart: Sendable, Equatable {
    package var term: Term
    package var snapshot: Snapshot
    /// The offset of the bytes in the snapshot file.
    package var offset: Int
    package var bytes: [UInt8]
    /// False if the sender runs a release that would close the connection on a ``SignaturePage``, which offers a delta
    /// transfer. It is encoded as a flag in the frame header.
    package var takesSignatures: Bool = false

    static var signaturesFlag: UInt16 { 4 }
}

/// A receiver's acknowledgment of how many bytes of a snapshot it has.
package struct SnapshotReceipt: Sendable, Equatable {
    package var term: Term
    package var snapshot: Snapshot
    package var byteCount: Int
}

/// A request for a snapshot, from a member that has lost its state or cannot continue from its log.
package struct SnapshotRequest: Sendable, Equatable {
    package var term: Term
    /// The requested snapshot must cover all entries through this index.
    package var needed: LogIndex
}

/// The checksum of the sender's state after the entry at an index. See ``StateMarks``.
package struct StateMark: Sendable, Hashable {
    package var index: LogIndex
    /// A hash of all replicated state.
    package var hash: UInt64
}

/// The messages with which the initial members bootstrap a cluster (see ``Bootstrap``).
package enum BootstrapMessage: Sendable, Equatable {
    /// The sender has no cluster yet. It reports the fingerprint of its bootstrap settings and the versions it can run.
    case hello(fingerprint: UInt64, abilities: Abilities)
    /// The sender proposes a cluster id and the initial versions, which the receiver must persist.
    case offer(ClusterID, fingerprint: UInt64, versions: Versions)
    /// The sender has persisted the proposed cluster id and versions.
    case accepted(ClusterID)
    /// All initial members have persisted the proposed cluster id and versions, so the receiver may start.
    case begin(ClusterID)
    /// The sender's cluster already exists, so a member without data cannot join it by bootstrapping.
    case established(ClusterID)
}

/// The header that precedes every message in its frame.
package struct FrameHeader: Sendable, Equatable {
    /// The group the message is for.
    package var group: GroupID
    /// The sender's estimate of cluster time; nil if its current incarnation has neither led nor heard from a leader.
    package var clock: ClusterTime?
    /// The sender's wall clock.
    package var wall: ClusterTime
    /// Whether the sender lacks disk space for commands that add data. See ``Replica/refusesGrowth(at:)``.
    package var isFull: Bool
    /// False if the sender runs a release that would close the connection on a ``HaltReport``.
    package var takesHaltReports: Bool = true
    /// False if the sender runs a release that would close the connection on a ``HealthMessage`` or a ``LogRepairMessage``.
    package var takesHealthReports: Bool = false
    /// False if the sender runs a release that would close the connection on a ``SyncNotice``.
    package var takesSyncNotices: Bool = false
    /// How much more log the sender can store. A leader reports the level of the whole group.
    package var logSpace: LogSpace = .sufficient

    package init(
        group: GroupID, clock: ClusterTime?, wall: ClusterTime, isFull: Bool = false
    ) {
        self.group = group
        self.isFull = isFull
        self.clock = clock.map(Self.sane)
        self.wall = Self.sane(wall)
    }

    /// Clamps a clock reading to `clockRange`, so that receivers accept the frame even if the sender's clock is broken.
    private static func sane(_ time: ClusterTime) -> ClusterTime {
        let range = clockRange
        return ClusterTime(
            milliseconds: min(max(time.milliseconds, range.lowerBound), range.upperBound))
    }

    static let format: UInt8 = 3
    /// The size of the encoded header in bytes.
    package static let length = 28
    /// The value that is encoded in a frame header if the sender does not know cluster time.
    static let unknownClock: Int64 = -1
    /// The valid clock readings in milliseconds: from the start of 1970 to the end of 9999.
    static let clockRange: ClosedRange<Int64> = 0...253_402_300_799_999
}
