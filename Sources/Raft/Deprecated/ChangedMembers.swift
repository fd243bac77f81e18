// SPDX-License-Identifier: Apache-2.0

extension NodeEvent {
    /// The event for a frame that could not be decoded, which is now ``refused(_:_:)``.
    /// - Parameters:
    ///   - member: The sender.
    ///   - reason: What is wrong with the frame.
    @_documentation(visibility: internal)
    @available(*, deprecated, renamed: "refused(_:_:)")
    public static func malformedFrame(_ member: MemberID, _ reason: String) -> NodeEvent {
        .refused(member, reason)
    }
}

extension LogEntry.Kind {
    /// The former name of ``versions``.
    @_documentation(visibility: internal)
    @available(*, deprecated, renamed: "versions")
    public static var machineVersion: LogEntry.Kind { .versions }
}

extension Configuration {
    /// Creates a configuration whose members have empty addresses.
    /// - Parameters:
    ///   - voters: One to nine members.
    ///   - learners: Members that are not voters.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "read NodeStatus.configuration, or call changeMembers")
    public init(voters: [MemberID], learners: [MemberID] = []) {
        let all: [MemberID] = Set(voters + learners).sorted()
        self.init(members: all.map { Peer(id: $0, address: "") }, voters: Set(voters).sorted())
    }
}

extension Introduction {
    /// Creates an introduction. The incarnation is ignored.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "use init(cluster:member:)")
    public init(cluster: ClusterID?, member: MemberID, incarnation: UInt64) {
        self.init(cluster: cluster, member: member)
    }

    /// Always 0: a member that lost its data now returns under a new id.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "a transport no longer needs to send it")
    public var incarnation: UInt64 { 0 }
}
