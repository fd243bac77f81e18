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
    /// Whether a process that knows the cluster secret may add itself to the cluster through this node.
    ///
    /// Turn this off if every new member must go through ``RaftNode/addMember(at:isLearner:)``.
    public var acceptsJoinRequests = true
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
    /// How long a member without data listens for members of an earlier cluster before it bootstraps.
    ///
    /// The default, `nil`, is long enough for a peer's `TCPTransport` to connect, and zero for other transports.
    public var bootstrapDelay: Interval?
    /// The size of a log segment in bytes. Segments are smaller on a small file system.
    public var segmentBytes = 64 << 20
    /// The memory, in bytes, for the recent commands and outputs that ``AppliedCommands`` delivers.
    ///
    /// A consumer can fall behind, or resume, by this much. The newest entry is always kept.
    public var commandHistoryBytes = 16 << 20
    /// Whether the node records commands for ``AppliedCommands`` from its start, including those
    /// that it replays from its log.
    ///
    /// By default, recording starts when you first ask for applied commands. To receive the replayed
    /// commands, call ``RaftNode/recordedCommands(timeout:)`` or ``RaftNode/appliedCommands(after:)``.
    public var recordsCommandsFromStart = false
    /// The memory for the state of a ``TieredStateMachine``, or `nil` to keep all of it in memory.
    ///
    /// You can add, change or remove the budget at any restart. Other state machines ignore it.
    public var memoryBudget: MemoryBudget?
    /// The time from one background scrub to the next, or `nil` to scrub only on request.
    ///
    /// A scrub reads the node's snapshots, log and values, and repairs what is damaged.
    public var scrubInterval: Interval? = .seconds(7 * 86_400)
    /// How fast a background scrub reads. The default is 8 MiB per second for each configuration.
    public var scrubRate: ScrubRate = ScrubRate(bytesPerSecond: 8 << 20)
    /// The disk space for the entries and snapshots that ``RaftNode/holdLog(_:)`` keeps.
    public var logRetentionBudget: LogRetentionBudget = LogRetentionBudget()
    /// A counter of the bytes that your server sends to its clients. Set it if replies can fill the network link.
    @_documentation(visibility: internal)
    public var clientTraffic: ClientTraffic?
    /// The size of the log segment that each start creates and fills with zeros.
    var firstSegmentBytes = WriteAheadLog.Options().firstSegmentBytes
    /// What was wrong with the arguments of an initializer that cannot throw.
    private var invalidArguments: String?

    /// Creates a configuration with the default options.
    public init(member: MemberID, initialMembers: [Peer] = []) {
        self.member = member
        self.initialMembers = initialMembers
    }

    /// Creates the configuration of one of a group's initial members.
    ///
    /// If `number` is not a position in `addresses`, creating the node throws `.invalidConfiguration`.
    /// - Parameters:
    ///   - number: This member's position in `addresses`, starting at 1. It becomes the member id.
    ///   - addresses: The initial members' transport addresses, in the same order on every member.
    public init(member number: Int, of addresses: [String]) {
        let peers = addresses.indices.compactMap { place in
            MemberID(UInt64(place + 1)).map { Peer(id: $0, address: addresses[place]) }
        }
        self.init(member: MemberID(UInt64(clamping: number)) ?? .highest, initialMembers: peers)
        if peers.isEmpty {
            invalidArguments = "the list of addresses is empty; list all initial members"
        } else if !(1...peers.count).contains(number) {
            invalidArguments =
                "invalid member number \(number): expected 1 to \(peers.count), a position in the list of addresses"
        }
    }

    /// Creates the configuration for restarting the member that a data directory belongs to.
    /// - Parameter fileSystem: The directory of a member that has bootstrapped or joined a cluster.
    /// - Throws: `.directoryUnusable` if the directory holds no member's data, or an error of
    ///   ``StoredMember/read(from:)``.
    public init(restarting fileSystem: any FileSystem) throws(RaftError) {
        guard let stored = try StoredMember.read(from: fileSystem) else {
            throw RaftError(
                .directoryUnusable,
                "\(fileSystem.location) contains no member data; check the directory, or bootstrap or "
                    + "join a cluster first")
        }
        self.init(member: stored.member)
        options.group = stored.identity.group
    }

    /// Initializes a data directory for an invited member, and creates that member's configuration.
    ///
    /// If the directory already belongs to the invited member, it is left unchanged. Never accept an
    /// invitation in a second directory: a member that has lost its data could vote twice.
    /// - Parameters:
    ///   - invitation: The result of ``RaftNode/addMember(at:isLearner:)``.
    ///   - fileSystem: The new member's data directory.
    /// - Throws: An error of ``Invitation/accept(in:)``.
    public init(accepting invitation: Invitation, in fileSystem: any FileSystem) throws(RaftError) {
        if try StoredMember.read(from: fileSystem)?.identity != invitation.identity {
            try invitation.accept(in: fileSystem)
        }
        try self.init(restarting: fileSystem)
    }

    /// Returns the configuration with sizes that fit a log entry and a file system.
    /// - Parameter capacity: The size of the file system, if known. A small one gets a short log.
    func fitting(_ capacity: Int?) -> NodeConfiguration {
        var fitting = self
        // Leave space in a log entry for its last command, which may have the maximum size.
        fitting.options.entryBytes = min(
            options.entryBytes, LogEntry.maximumLength - options.commandBytes - 256 << 10)
        guard let capacity else { return fitting }
        fitting.segmentBytes = min(segmentBytes, max(1 << 20, capacity / 64))
        fitting.options.snapshotLogBytes = min(
            options.snapshotLogBytes, max(1 << 20, capacity / 16))
        return fitting
    }

    /// A one-sentence description of the first invalid setting; nil if the configuration is valid.
    var problem: String? { invalidArguments ?? membersProblem ?? optionsProblem }

    private var membersProblem: String? {
        if !initialMembers.isEmpty, !initialMembers.contains(where: { $0.id == member }) {
            return "member \(member) is not among the initial members"
        }
        if Set(initialMembers.map(\.id)).count != initialMembers.count {
            return "a member is listed twice among the initial members"
        }
        if Set(initialMembers.map(\.address)).count != initialMembers.count {
            return "two initial members have the same address"
        }
        if initialMembers.count > Configuration.maximumVoters {
            return "more than \(Configuration.maximumVoters) initial members"
        }
        if let peer = initialMembers.first(where: { $0.address.utf8.count > 255 }) {
            return
                "the address of member \(peer.id) has \(peer.address.utf8.count) bytes; the limit is 255"
        }
        return nil
    }

    private var optionsProblem: String? {
        let positive = 1...Int.max
        let bounds: [(name: String, value: Int, range: ClosedRange<Int>)] = [
            ("applySliceBytes", applySliceBytes, positive),
            ("segmentBytes", segmentBytes, 1024...Int.max),
            ("commandHistoryBytes", commandHistoryBytes, positive),
            ("entryBytes", options.entryBytes, positive),
            ("forwardBytes", options.forwardBytes, positive),
            ("unappliedBytes", options.unappliedBytes, positive),
            ("logJobsUnderWay", options.logJobsUnderWay, positive),
            ("windowBytes", options.windowBytes, 0...Int.max),
            ("outboxBytes", options.outboxBytes, 0...Int.max),
            ("snapshotLogBytes", options.snapshotLogBytes, 0...Int.max),
            ("extendedLogBytes", options.extendedLogBytes, 0...Int.max),
            ("snapshotPartBytes", options.snapshotPartBytes, 1...LogEntry.maximumLength),
            ("commandBytes", options.commandBytes, 1...ReplicaOptions().commandBytes),
            ("largeCommandBytes", options.largeCommandBytes, 0...CommandPart.maximumTotalBytes),
            ("unwrittenBytes", options.core.unwrittenBytes, positive),
        ]
        for (name, value, range) in bounds where !range.contains(value) {
            return value < range.lowerBound
                ? "\(name) must be at least \(range.lowerBound), not \(value)"
                : "\(name) must be at most \(range.upperBound), not \(value)"
        }
        if bootstrapInterval.nanoseconds == 0 { return "bootstrapInterval must not be zero" }
        if scrubInterval?.nanoseconds == 0 { return "scrubInterval must not be zero" }
        return options.core.problem
    }
}

extension WriteAheadLog.Options {
    /// Creates the log options from a node's configuration.
    init(_ configuration: NodeConfiguration) {
        segmentBytes = configuration.segmentBytes
        firstSegmentBytes = min(configuration.firstSegmentBytes, configuration.segmentBytes)
        windowBytes = configuration.options.windowBytes
    }
}
