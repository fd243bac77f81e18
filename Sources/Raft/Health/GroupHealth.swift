// SPDX-License-Identifier: Apache-2.0

/// The problems of a group that one member knows of. All properties are empty or `nil` in a healthy group.
public struct GroupHealth: Hashable, Sendable {
    /// One direction of the connection between two members.
    public struct Link: Hashable, Sendable {
        /// The member whose messages do not arrive.
        public let sender: MemberID
        /// The member that does not receive the sender's messages.
        public let receiver: MemberID
    }

    /// The members that run, but make much less progress than a majority of the others.
    ///
    /// A degraded member gives up leadership, and lets the others win elections.
    public var degradedMembers: [DegradedMember] = []
    /// The links between running members that carry no messages, or only short ones.
    public var missingLinks: [Link] = []
    /// A committed entry of this member that the leader lacks, which means that acknowledged commands are lost.
    ///
    /// This happens after a member has started from an old copy of its data directory. This member then keeps
    /// its data, so that you can use ``DisasterRecovery`` on it.
    public var lostEntry: LogIndex?

    /// Creates the value for a healthy group.
    public init() {}
}

/// A member that runs, but makes much less progress than a majority of the others.
public struct DegradedMember: Hashable, Sendable {
    /// What holds a member back. Later releases may add causes.
    public struct Cause: Hashable, Sendable, CustomStringConvertible {
        let number: UInt8

        /// The member's links drop or delay messages, while those between the other members work.
        public static let network: Cause = Cause(number: 1)
        /// The member applies entries much more slowly than the others, because of its CPU or its disk reads.
        public static let applying: Cause = Cause(number: 2)
        /// The member's disk does not sync entries that the others have synced.
        public static let disk: Cause = Cause(number: 3)

        /// The cause's name in metrics and status output.
        public var name: String { text.name }

        /// What is wrong with the member, and what to check.
        public var description: String { text.description }

        private var text: (name: String, description: String) {
            switch self {
            case .network:
                ("network", "its network drops or delays messages; check the MTU and the bandwidth")
            case .applying:
                (
                    "applying",
                    "it applies the log much more slowly than the others; check its disk reads and CPU"
                )
            case .disk: ("disk", "its disk does not sync the log; check the device")
            case _: ("other", "see its log")
            }
        }
    }

    /// The id of the slow member.
    public let member: MemberID
    /// What holds the member back: its network, its speed of applying, or its disk.
    public let cause: Cause
}
