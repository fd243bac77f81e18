// SPDX-License-Identifier: Apache-2.0

/// Everything members say to each other.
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

    /// The connection it travels on.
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
    /// What the core is told of it; nil if it is none of the core's business.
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

/// Commands that a member hands to the leader (see ``Outbox``).
package struct Forward: Sendable, Equatable {
    /// The only term in whose leader's log the commands may go.
    package var term: Term
    /// The stream of the member that accepted the commands.
    package var stream: StreamID
    /// The place of this message among all that the stream sent in this term, from 1.
    package var position: UInt64
    /// How many commands there are.
    package var count: UInt32
    /// Command records, back to back.
    package var bytes: [UInt8]
}

/// "Your forwarded commands are in my log up to this position."
package struct ForwardAdmitted: Sendable, Equatable {
    package var term: Term
    package var stream: StreamID
    package var position: UInt64
}

/// A part of a leader's newest snapshot, for a member that lacks what the log does not hold any more.
package struct SnapshotPart: Sendable, Equatable {
    package var term: Term
    package var snapshot: Snapshot
    /// Where in the file the bytes stand.
    package var offset: Int
    package var bytes: [UInt8]
    /// False if the sender runs a release that would close the connection on a ``SignaturePage``. It is a flag of the frame.
    package var takesSignatures: Bool = false

    static var signaturesFlag: UInt16 { 4 }
}

/// "I have so many bytes of your snapshot."
package struct SnapshotReceipt: Sendable, Equatable {
    package var term: Term
    package var snapshot: Snapshot
    package var byteCount: Int
}

/// "I have lost what my state was made of: send me one."
package struct SnapshotRequest: Sendable, Equatable {
    package var term: Term
    /// It has to stand for all entries up to here.
    package var needed: LogIndex
}

/// "This was my state after that entry": see ``StateMarks``.
package struct StateMark: Sendable, Hashable {
    package var index: LogIndex
    /// A hash of all that is replicated.
    package var hash: UInt64
}

/// What members say to found a cluster (see ``Bootstrap``).
package enum BootstrapMessage: Sendable, Equatable {
    /// "I am here and belong to no cluster; these are my flags, and what my program can run."
    case hello(fingerprint: UInt64, abilities: Abilities)
    /// "This is our cluster's id, and the versions that it begins in; write them down."
    case offer(ClusterID, fingerprint: UInt64, versions: Versions)
    /// "I have written it down."
    case accepted(ClusterID)
    /// "All have written it down; begin."
    case begin(ClusterID)
    /// "My cluster exists already; a member without data has no place in it."
    case established(ClusterID)
}

/// What precedes every message in its frame.
package struct FrameHeader: Sendable, Equatable {
    /// The group the message is for.
    package var group: GroupID
    /// What cluster time it is, as far as the sender can tell; nil if it has heard no leader in its life.
    package var clock: ClusterTime?
    /// The sender's wall clock.
    package var wall: ClusterTime
    /// Whether the sender has no room for what makes the data grow, see ``Replica/refusesGrowth(at:)``.
    package var isFull: Bool
    /// False if the sender runs a release that would close the connection on a ``HaltReport``.
    package var takesHaltReports: Bool = true
    /// False if the sender runs a release that would close the connection on a ``HealthMessage`` or a ``LogRepairMessage``.
    package var takesHealthReports: Bool = false
    /// False if the sender runs a release that would close the connection on a ``SyncNotice``.
    package var takesSyncNotices: Bool = false
    /// How much more log the sender can take. A leader speaks for the group.
    package var logSpace: LogSpace = .sufficient

    package init(
        group: GroupID, clock: ClusterTime?, wall: ClusterTime, isFull: Bool = false
    ) {
        self.group = group
        self.isFull = isFull
        self.clock = clock.map(Self.sane)
        self.wall = Self.sane(wall)
    }

    /// A reading of a clock that is out of order, as others can take it.
    private static func sane(_ time: ClusterTime) -> ClusterTime {
        let range = clockRange
        return ClusterTime(
            milliseconds: min(max(time.milliseconds, range.lowerBound), range.upperBound))
    }

    static let format: UInt8 = 3
    /// Bytes before the message.
    package static let length = 28
    /// Stands for a clock that is not known.
    static let unknownClock: Int64 = -1
    /// No clock is taken seriously that shows a time before 1970 or after 9999.
    static let clockRange: ClosedRange<Int64> = 0...253_402_300_799_999
}
