// SPDX-License-Identifier: Apache-2.0

/// The settings that a node needs to take part in a group.
public struct NodeConfiguration: Sendable {
    /// This node's member id.
    public var member: MemberID
    /// The members that bootstrap the group, including this one, with their transport addresses.
    ///
    /// The list is used only while the node has no data. After that, the membership comes from the
    /// data directory. Leave it empty for a member that joins with an ``Invitation``.
    public var initialMembers: [Peer]
    /// Further transport addresses at which to check that the data directory is not a copy.
    ///
    /// A starting node always asks the initial members and the members that it last knew.
    public var inquiryAddresses: [String] = []
    /// Timeouts and limits.
    public var options = ReplicaOptions()
    /// The maximum bytes of entries to apply in one event-loop iteration.
    ///
    /// The limit keeps a long backlog from delaying heartbeats.
    public var applySliceBytes = 256 << 10
    /// How long the log must be idle before a sync watermark records its end as durable.
    public var markDelay: Interval = .milliseconds(50)
    /// The interval at which a bootstrapping member repeats its announcement.
    public var bootstrapInterval: Interval = .milliseconds(50)
    /// The size of a log segment in bytes. Segments are smaller on a small file system.
    public var segmentBytes = 64 << 20

    /// Creates a configuration with the default options.
    public init(member: MemberID, initialMembers: [Peer] = []) {
        self.member = member
        self.initialMembers = initialMembers
    }

    /// Creates the configuration of one of a group's initial members.
    /// - Parameters:
    ///   - number: This member's position in `addresses`, starting at 1. It becomes the member id.
    ///   - addresses: The initial members' transport addresses, in the same order on every member.
    public init(member number: Int, of addresses: [String]) {
        let peers = addresses.indices.compactMap { place in
            MemberID(UInt64(place + 1)).map { Peer(id: $0, address: addresses[place]) }
        }
        precondition(
            1...max(1, peers.count) ~= number && !peers.isEmpty,
            "member \(number) of \(peers.count)")
        self.init(member: peers[number - 1].id, initialMembers: peers)
    }

    /// The same for a file system of so many bytes: on a small one the log is kept short, and grows in small steps.
    func fitting(_ capacity: Int?) -> NodeConfiguration {
        guard let capacity else { return self }
        var fitting = self
        fitting.segmentBytes = min(segmentBytes, max(1 << 20, capacity / 64))
        fitting.options.snapshotLogBytes = min(
            options.snapshotLogBytes, max(1 << 20, capacity / 16))
        return fitting
    }

    /// What is wrong with it, in one sentence; nil if nothing is.
    var problem: String? {
        if !initialMembers.isEmpty, !initialMembers.contains(where: { $0.id == member }) {
            return "member \(member) is not among the initial members"
        }
        if Set(initialMembers.map(\.id)).count != initialMembers.count {
            return "a member is listed twice among the initial members"
        }
        if Set(initialMembers.map(\.address)).count != initialMembers.count {
            return "two initial members have the same address"
        }
        if initialMembers.count > Configuration.mostVoters {
            return "more than \(Configuration.mostVoters) initial members"
        }
        let bounds: KeyValuePairs = [
            "applySliceBytes": applySliceBytes, "entryBytes": options.entryBytes,
            "forwardBytes": options.forwardBytes, "unappliedBytes": options.unappliedBytes,
            "logJobsUnderWay": options.logJobsUnderWay,
            "snapshotPartBytes": options.snapshotPartBytes,
        ]
        if let (name, value) = bounds.first(where: { $0.value < 1 }) {
            return "\(name) must be at least 1, not \(value)"
        }
        return options.core.problem
    }
}

extension WriteAheadLog.Options {
    /// What a node's configuration says of its log.
    init(_ configuration: NodeConfiguration) {
        segmentBytes = configuration.segmentBytes
        firstSegmentBytes = min(firstSegmentBytes, configuration.segmentBytes)
        windowBytes = configuration.options.windowBytes
    }
}
