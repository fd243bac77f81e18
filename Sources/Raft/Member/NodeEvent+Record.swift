// SPDX-License-Identifier: Apache-2.0

extension NodeEvent {
    /// A named value of an event, for a structured log.
    public struct Field: Hashable, Sendable {
        /// The name, such as `term` or `last_index`.
        public let name: String
        /// The value as text. It is not escaped, and may come from a peer.
        public let value: String
        /// Whether the value is a decimal integer.
        public let isNumber: Bool
    }

    /// How the text of ``diskTrouble(_:)`` starts if the cause is the state machine.
    package static let stateNotEncoded: String = "the state cannot be encoded"
    /// The prefix of a ``diskTrouble(_:)`` text that has the error of a durable state machine's snapshot.
    static let machineSnapshotFailed: String = "the state machine's snapshot has failed: "
    /// The prefix of a ``diskTrouble(_:)`` text that names a logged command of which this program ignores a part.
    static let commandPartIgnored: String = "this program ignores a part of command "

    /// The prefix of a ``diskTrouble(_:)`` text that names a ``LogHold`` whose retained entries or state were deleted.
    package static let heldEntriesDeleted: String = "deleted entries that were held for "
    package static let heldStateDeleted: String = "deleted the state that was held for "
    /// The prefix of a ``diskTrouble(_:)`` text that reports the number of repaired values.
    package static let valuesRepaired: String = "repaired damaged values: "
    /// The whole ``diskTrouble(_:)`` text that reports that a snapshot has made damaged files unnecessary.
    package static let filesReplaced: String = "a new snapshot has replaced the damaged data"
    /// The prefix of a ``diskTrouble(_:)`` text that names a value that could not be repaired.
    package static let valueLost: String = "cannot repair a value of "

    /// The event's log message, which contains none of its values.
    ///
    /// The wording may change in any release. To react to an event, match its case.
    public var message: String { record.message }

    /// The named values that describe this event, which a log line shows after ``message``. Their order is fixed.
    public var fields: [Field] {
        record.fields.map { Field(name: $0.name, value: $0.value, isNumber: $0.isNumber) }
    }

    var record: LogRecord {
        switch self {
        case .recovered(let index, let term):
            LogRecord("recovered the log from disk", ["last_index": index, "term": term])
        case .waitingForMembers(let members):
            LogRecord(
                "waiting for the other initial members; a new cluster needs all of them",
                ["members": LogRecord.list(members)])
        case .beginsWithBackup(let index):
            LogRecord("bootstrapping a new cluster from a backup", ["index": index])
        case .initialMembersIgnored(let peers):
            LogRecord(
                "ignoring the initial members; using the stored membership",
                ["members": LogRecord.list(peers.map { "\($0.id)=\($0.address)" })])
        case .membersChanged(let configuration, let index):
            Self.record(of: configuration, at: index)
        case .removed(let index):
            LogRecord("removed from the cluster; shutting down", ["index": index])
        case .joined(let cluster): LogRecord("running as a cluster member", ["cluster_id": cluster])
        case .ready: LogRecord("ready to serve requests")
        case .roleChanged(let state):
            LogRecord(
                state.leader == nil
                    ? "no leader is known"
                    : state.role == .leader ? "became leader" : "following the leader",
                ["role": state.role, "term": state.term, "leader": state.leader])
        case .refused(let member, let reason):
            LogRecord("peer connection failed", ["member": member, "error": reason])
        case .diskTrouble(let problem) where problem.hasPrefix(Self.stateNotEncoded):
            LogRecord(
                "cannot take a snapshot; the log grows until the state or its encoding is fixed",
                ["error": problem])
        case .diskTrouble(let text) where text.hasPrefix(Self.machineSnapshotFailed):
            LogRecord(
                "the state machine cannot take a snapshot; will try again when the log has grown",
                ["error": String(text.dropFirst(Self.machineSnapshotFailed.count))])
        case .diskTrouble(let text) where text.hasPrefix(Self.commandPartIgnored):
            LogRecord(
                "this program ignores a part of a logged command, so a rebuild may give another state; "
                    + "if you renamed or removed a property, undo that",
                ["command": String(text.dropFirst(Self.commandPartIgnored.count))])
        case .diskTrouble(let text) where text.hasPrefix(Self.valuesRepaired):
            LogRecord(
                "repaired damaged values; check this member's disk",
                ["count": Int(text.dropFirst(Self.valuesRepaired.count))])
        case .diskTrouble(let text) where text.hasPrefix(Self.valueLost):
            LogRecord(
                "cannot repair a damaged value yet; commands that need it fail on this member",
                ["value": String(text.dropFirst(Self.valueLost.count))])
        case .diskTrouble(let text) where text.hasPrefix(Self.heldEntriesDeleted):
            LogRecord(
                "gave up retained log for lack of space; its receiver may have to start over",
                ["receiver": String(text.dropFirst(Self.heldEntriesDeleted.count))])
        case .diskTrouble(let text) where text.hasPrefix(Self.heldStateDeleted):
            LogRecord(
                "gave up retained log for lack of space; the state at its receiver's position cannot be rebuilt",
                ["receiver": String(text.dropFirst(Self.heldStateDeleted.count))])
        case .diskTrouble(Self.filesReplaced): LogRecord(Self.filesReplaced)
        case .diskTrouble(let problem):
            LogRecord("disk error; check this member's disk", ["error": problem])
        case .diskSilent(let time):
            LogRecord(
                "disk is not responding; this member cannot store writes until it does",
                ["stalled_ms": time.nanoseconds / 1_000_000])
        case .diskAnswers(let time):
            LogRecord("disk is responding again", ["stalled_ms": time.nanoseconds / 1_000_000])
        case .diskFillsUp(let freeBytes):
            LogRecord(
                "disk is almost full; free some space or delete data", ["free_bytes": freeBytes])
        case .diskFull:
            LogRecord(
                "disk is full; writes that add data are refused until you free space or delete data"
            )
        case .diskHasRoom: LogRecord("disk has free space again")
        case .snapshotTaken(let index, let byteCount):
            LogRecord("saved a snapshot", ["index": index, "bytes": byteCount])
        case .snapshotGivenUp:
            LogRecord(
                "abandoned a snapshot because too much data changed meanwhile; will try again")
        case .snapshotInstalled(let index):
            LogRecord("installed a snapshot from another member", ["index": index])
        case .stateMissing(let index):
            LogRecord("waiting for a snapshot from the leader", ["min_index": index])
        case .statesDiffer(let divergence): divergence.record
        case .clock(.setByWallClocks(let time)):
            LogRecord(
                "set cluster time from the members' wall clocks", ["unix_ms": time.milliseconds])
        case .clock(.raised(let alarm)):
            LogRecord("clock alarm raised", ["alarm": alarm.name, "detail": alarm])
        case .clock(.cleared): LogRecord("clock alarm cleared")
        case .machineVersionRose(let version, let index):
            LogRecord("machine version is in effect", ["version": version, "index": index])
        }
    }

    private static func record(of members: Configuration, at index: LogIndex) -> LogRecord {
        func list(_ ids: [MemberID]?) -> String? {
            ids.flatMap { $0.isEmpty ? nil : LogRecord.list($0) }
        }
        if let change = members.change, change.isJoint {
            return LogRecord(
                "entered joint configuration",
                ["old": list(members.voters), "new": list(change.voters), "index": index])
        }
        return LogRecord(
            "membership changed",
            [
                "voters": list(members.voters), "learners": list(members.learners),
                "joining": list(members.joining), "next_voters": list(members.change?.voters),
                "index": index,
            ])
    }
}
