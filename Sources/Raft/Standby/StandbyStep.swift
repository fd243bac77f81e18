// SPDX-License-Identifier: Apache-2.0

/// A change of a group's ``StandbyState``. The leader appends it to the log. See <doc:LogShipping>.
public struct StandbyStep: Sendable {
    package enum Action: UInt8, Sendable {
        case annotate, stop, copy, discard, install, receive, promote
    }

    package let action: Action
    private(set) var bytes: [UInt8] = []
    /// An argument whose meaning depends on the action.
    ///
    /// For `copy`, it is 1 in the last part. For `receive`, it is the last index to apply. For `promote`, it is 1 if
    /// `keepingRetries` was set.
    private(set) var number: UInt64 = 0
    /// Your own data, such as the address of the cluster that the standby follows. If it is not `nil`, it replaces
    /// ``StandbyState/note`` when this step is applied.
    public var note: [UInt8]?

    /// The maximum number of bytes of a snapshot, entries or an argument that one standby step can carry: 16 MiB.
    public static var maximumBytes: Int { 16 << 20 }
    /// The maximum size of the note, which is your own data in the standby's state: 32 KiB.
    public static var maximumNoteBytes: Int { 32 << 10 }

    /// A step that changes only the note, which is your own data in the standby's state.
    public static var annotate: StandbyStep { StandbyStep(action: .annotate) }

    /// Makes the group a standby. From then on it rejects commands, and its state machine's time stands still.
    /// - Parameter argument: For ``StandbyStateMachine/becomeStandby(_:)``.
    public static func stop(_ argument: [UInt8] = []) -> StandbyStep {
        StandbyStep(action: .stop, bytes: argument)
    }

    /// Stores the next part of the source's snapshot. The first part drops the pending entries.
    ///
    /// The parts stay in the log, and the members take no snapshots, until ``install`` or ``discard``.
    /// - Parameters:
    ///   - part: The bytes from ``StandbyState/copiedBytes`` on.
    ///   - isLast: Whether the file ends with them.
    public static func copy(_ part: [UInt8], isLast: Bool) -> StandbyStep {
        StandbyStep(action: .copy, bytes: part, number: isLast ? 1 : 0)
    }

    /// Drops the copy of the source's snapshot, the pending entries and the failure. The state machine stays, but only
    /// a new copy can change it.
    public static var discard: StandbyStep { StandbyStep(action: .discard) }

    /// Replaces the state with the complete copy of the source's snapshot. Every member loads it in the same way as a
    /// snapshot at startup.
    public static var install: StandbyStep { StandbyStep(action: .install) }

    /// Adds the source cluster's entries to ``StandbyState/pending``, and then applies the pending
    /// entries through `index`.
    /// - Parameters:
    ///   - bytes: The source's stream from ``StandbyState/position`` on. It may be empty.
    ///   - index: The last entry to apply. Nothing is applied while a copy waits to be installed.
    public static func receive(_ bytes: [UInt8], applyingThrough index: LogIndex = LogIndex(.max))
        -> StandbyStep
    {
        StandbyStep(action: .receive, bytes: bytes, number: index.rawValue)
    }

    /// Makes the standby a primary that executes commands again, and drops the source's entries that it has not applied.
    /// - Parameter argument: For ``StandbyStateMachine/becomePrimary(_:_:)``.
    public static func promote(_ argument: [UInt8] = []) -> StandbyStep {
        StandbyStep(action: .promote, bytes: argument)
    }

    /// Like ``promote(_:)``, for a standby whose clocks may be ahead of its source's.
    /// - Parameters:
    ///   - argument: For ``StandbyStateMachine/becomePrimary(_:_:)``.
    ///   - keepsRetries: If `true`, the time since the source's last entry does not count toward the expiry of sessions
    ///     and idempotency tokens. All members must run release 0.5.0 or later.
    public static func promote(_ argument: [UInt8] = [], keepingRetries keepsRetries: Bool)
        -> StandbyStep
    {
        StandbyStep(action: .promote, bytes: argument, number: keepsRetries ? 1 : 0)
    }
}

extension StandbyStep {
    /// The payload of the step's log entry.
    ///
    /// It has the action (1 byte), the number (8), a flag for the note (1), the note's length (4), the note, and the
    /// bytes.
    var encoded: [ArraySlice<UInt8>] {
        var writer: ByteWriter = ByteWriter([action.rawValue])
        writer.write(number)
        (note != nil).write(to: &writer)
        writer.write(counted: note ?? [])
        return [writer.bytes[...], bytes[...]]
    }

    /// Decodes the standby step in a log entry. Returns nil if the entry holds none.
    init?(_ entry: LogEntry) {
        var reader: ByteReader = entry.payload
        guard let action = entry.standbyAction, (try? reader.skip(1)) != nil,
            let number = try? reader.read(UInt64.self), let hasNote = try? Bool(from: &reader),
            let note = try? reader.readCounted(),
            let bytes = try? reader.read(count: reader.remaining)
        else { return nil }
        self.init(action: action, bytes: bytes, number: number, note: hasNote ? note : nil)
    }
}
