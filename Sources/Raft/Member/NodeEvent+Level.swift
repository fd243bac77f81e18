// SPDX-License-Identifier: Apache-2.0

extension NodeEvent {
    /// How much an event matters to an operator.
    public enum LogLevel: String, Sendable, Comparable, CaseIterable {
        /// Routine work.
        case debug
        /// A normal change, such as a new leader.
        case info
        /// A problem that the member can work around for now.
        case warning
        /// A problem that affects the data or the service.
        case error

        /// Orders the levels from `debug` to `error`.
        public static func < (a: LogLevel, b: LogLevel) -> Bool {
            allCases.prefix { $0 != b }.contains(a)
        }
    }

    /// The level of the event's log line. A warning is something that an operator should look into.
    public var logLevel: LogLevel {
        switch self {
        case .snapshotTaken: .debug
        case .recovered, .waitingForMembers, .beginsWithBackup, .initialMembersIgnored,
            .membersChanged,
            .removed, .joined, .ready, .roleChanged, .diskAnswers, .diskHasRoom, .snapshotGivenUp,
            .snapshotInstalled, .stateMissing, .machineVersionRose, .clock(.setByWallClocks),
            .clock(.cleared):
            .info
        case .refused, .diskTrouble, .diskSilent, .diskFillsUp, .diskFull, .clock(.raised): .warning
        case .statesDiffer: .error
        }
    }
}

extension ContainmentEvent {
    /// The level of the event's log line.
    public var logLevel: NodeEvent.LogLevel {
        switch kind {
        case .halted, .skipped, .rebuilding: .error
        case .retrying, .repeatRejected, .versionTooLow, .undecodable: .warning
        }
    }
}
