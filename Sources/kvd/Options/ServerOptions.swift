// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import Raft
import RaftTransport
import SwiftRaftPlatform

/// How to run one member.
struct ServerOptions: Equatable {
    /// How the member comes to its cluster, as long as it has no data.
    enum Role: Equatable {
        case founder(MemberID, among: [Peer])
        /// It asks these members, by their peer addresses, to be taken in.
        case newcomer(through: [String])
    }

    var role: Role
    var dataDirectory: String
    var peerAddress: SocketAddress
    /// Where other members find this one.
    var advertisedPeerAddress: String
    /// Where others are told that clients find it, if that is not where it listens.
    var advertisedClientAddress: String?
    /// The same for browsers.
    var advertisedHTTPAddress: String?
    var clientAddress: SocketAddress
    /// nil for port 8080 of this machine, or another one if that is taken.
    var httpAddress: SocketAddress?
    var sentinel: SentinelOptions
    var sharding = ShardingOptions()
    /// By which the member may be called by HTTP, besides addresses.
    var httpNames: [String]
    var clusterSecret: ClusterSecret?
    /// nil for nothing encrypted.
    var tls: TLSSettings?
    var password: SecretFile?
    /// As whom the member says that when it joins.
    var joinUser: String
    var maximumClients: Int
    var clientScope: ClientScope
    /// The number of I/O threads; nil for `auto`.
    var ioThreads: Int?
    /// Bytes of memory for what is held for clients.
    var clientMemory: Int
    /// The most bytes of data that writes may add to; nil for any number.
    var maximumMemory: Int?
    var evictionPolicy: EvictionPolicy
    /// nil to keep all data in memory.
    var residentMemory: ResidentMemoryOptions?
    /// The log size that triggers a snapshot; nil to adapt it to the data and the free disk space.
    var snapshotLogBytes: Int?
    var scrub: ScrubOptions
    var unixSocket: UnixSocketOptions
    /// nil if only the free space limits the retained log.
    var retainedLogBytes: Int?
    var standby: StandbyOptions
    var archive: ArchiveOptions?
    /// nil unless it was given: the library treats a limit that is set as a hard one.
    var clockJumpLimit: Interval?
    /// How long members hear nothing of a leader before they elect another, at least.
    var electionTimeout: Interval
    /// Whether a leader answers reads by itself for a while, see `CoreOptions.usesLeases`.
    var usesLeases: Bool
    var parameters: ConfiguredParameters
    /// The path of `--config`.
    var configFile: String?
    var logLevel: Log.Level
    var logFormat: Log.Format
    /// Settings that work but should be corrected.
    var warnings: [LogRecord]

    /// What can be set.
    static let names: [String] =
        SentinelOptions.names + ShardingOptions.names + ResidentMemoryOptions.names
        + UnixSocketOptions.names + ScrubOptions.names + StandbyOptions.names + ArchiveOptions.names
        + [
            "id", "data-dir", "initial-cluster", "join", "peer-address", "client-address",
            "http-address", "advertise-peer-address", "advertise-client-address",
            "advertise-http-address", "http-names", "max-clients", "max-memory", "client-memory",
            "cluster-secret-file", "other-cluster-secret-file", "password-file", "join-user",
            "insecure", "snapshot-log", "clock-jump-limit", "election-timeout", "leases", "config",
            "io-threads", "log-level", "max-memory-policy", "evict-at-key-limit", "client-scope",
            "log-format", "max-retained-log",
        ] + TLSSettings.names + ConfiguredParameters.names

    /// Reads and checks everything that was given.
    init(_ settings: Settings) throws(OptionsError) {
        warnings = settings.warnings
        configFile = settings["config"]?.value
        tls = try TLSSettings(settings)
        let addresses = AddressReader(hasTLS: tls != nil)
        let join = settings["join"]
        let id =
            join == nil
            ? try Self.member(
                settings.required(
                    "id", "give this member's ID (1 to 65535), or use --join; see kvd --help"))
            : nil
        dataDirectory = try settings.required(
            "data-dir", "name the directory for this member's data"
        ).text()
        if let id {
            let cluster = try settings.required(
                "initial-cluster", "list the initial members as ID=HOST:PORT,...")
            let members = try addresses.members(cluster)
            guard let own = members.first(where: { $0.id == id }) else {
                throw cluster.error("this member (--id \(id)) is not in the list \(cluster.value)")
            }
            role = .founder(id, among: members)
            peerAddress = try addresses.listening(
                settings["peer-address"] ?? Setting(value: own.address, source: cluster.source))
            advertisedPeerAddress = own.address
        } else {
            if let other = settings["id"] ?? settings["initial-cluster"] {
                throw other.error(
                    "cannot be used with --join, because the cluster assigns the member ID")
            }
            role = .newcomer(through: try join.map(addresses.list) ?? [])
            peerAddress =
                try settings["peer-address"].map(addresses.listening) ?? .loopback(port: 7379)
            advertisedPeerAddress = peerAddress.description
        }
        if let address = settings["advertise-peer-address"] {
            advertisedPeerAddress = try addresses.advertised(address)
        } else if case .newcomer = role, peerAddress.isUnspecified || peerAddress.port == 0 {
            throw OptionsError(
                "other members cannot connect to \(peerAddress); set --advertise-peer-address HOST:PORT"
            )
        }
        advertisedClientAddress = try settings["advertise-client-address"].map(addresses.advertised)
        // A proxy in front of the member may be the one that speaks TLS.
        advertisedHTTPAddress =
            try settings["advertise-http-address"].map(AddressReader(hasTLS: true).advertised)
        clientAddress =
            try settings["client-address"].map(addresses.listening) ?? .loopback(port: 6379)
        httpAddress = try settings["http-address"].map(addresses.listening)
        sentinel = try SentinelOptions(settings, addresses)
        var nodeCount: Int?
        if case .founder(_, let members) = role { nodeCount = members.count }
        sharding = try ShardingOptions(settings, addresses, nodeCount: nodeCount)
        httpNames = try settings["http-names"].map(AddressReader.hostNames) ?? []
        let secrets = try Secrets(settings)
        (clusterSecret, password) = (secrets.cluster, secrets.password)
        warnings += secrets.warnings
        let isInsecure = try settings["insecure"]?.truth() ?? false
        guard isInsecure || clusterSecret != nil || peerAddress.isLoopback else {
            throw OptionsError(
                "refusing to listen for peers on \(peerAddress) without authentication; give every"
                    + " member the same --cluster-secret-file, or pass --insecure")
        }
        joinUser = try settings["join-user"]?.text() ?? "default"
        let isKnown = password != nil || tls?.knowsClients == true
        for address in [clientAddress, httpAddress, sentinel.givenAddress, sharding.proxyAddress]
            .compactMap({ $0 })
        {
            guard isInsecure || isKnown || address.isLoopback else {
                throw OptionsError(
                    "refusing to listen for clients on \(address) without authentication; set"
                        + " --password-file or --tls-auth-clients yes, or pass --insecure")
            }
        }
        ioThreads = try settings["io-threads"]?.integerOrAuto(in: 0...64)
        maximumClients = try settings["max-clients"]?.integer(in: 1...1_000_000) ?? 10_000
        clientScope = try settings["client-scope"]?.choice(ClientScope.self) ?? .member
        // As in Redis, 0 means no limit.
        maximumMemory = try settings["max-memory"]?.bytes(in: 0...(1 << 50))
        if maximumMemory == 0 { maximumMemory = nil }
        evictionPolicy =
            try settings["max-memory-policy"]?.choice(EvictionPolicy.self) ?? .noEviction
        residentMemory = try ResidentMemoryOptions(settings)
        if residentMemory?.evictsKeys == true, evictionPolicy == .noEviction,
            let setting = settings["evict-at-key-limit"]
        {
            throw setting.error("needs a --max-memory-policy that says which keys to evict")
        }
        clientMemory = try Self.clientMemory(settings["client-memory"], under: residentMemory)
        snapshotLogBytes = try settings["snapshot-log"]?.bytes(in: 1 << 20...1 << 40)
        retainedLogBytes = try settings["max-retained-log"]?.bytes(in: 0...1 << 50)
        archive = try ArchiveOptions(settings)
        warnings += ArchiveOptions.warnings(settings)
        scrub = try ScrubOptions(settings)
        unixSocket = try UnixSocketOptions(settings)
        standby = try StandbyOptions(settings, tls: tls)
        clockJumpLimit = try settings["clock-jump-limit"]?.duration(in: 0...36_500, unit: "days")
        electionTimeout =
            try settings["election-timeout"]?.duration(in: 100...60_000, unit: "milliseconds")
            ?? .milliseconds(300)
        usesLeases = try settings["leases"]?.truth() ?? false
        parameters = try RedisParameters.read(settings, clientPort: clientAddress.port)
        logLevel =
            try settings["log-level"]?.choice(Log.Level.self, synonyms: Log.Level.synonyms) ?? .info
        logFormat = try settings["log-format"]?.choice(Log.Format.self) ?? .text
    }

    /// The members to found a cluster with; none if it joins one.
    var initialMembers: [Peer] {
        if case .founder(_, let members) = role { members } else { [] }
    }

    /// True if no member has started in a data directory, and no backup has been restored into it.
    static func isNew(_ directory: String) -> Bool {
        !["identity", "backup"].contains { Files.exists("\(directory)/\($0)") }
    }

    /// What others are told of a port: where it listens at any address of the machine, that is the one by which the
    /// members find it.
    func advertised(_ address: SocketAddress) -> String {
        let own = advertisedPeerAddress
        guard address.isUnspecified, let colon = own.lastIndex(of: ":") else {
            return address.description
        }
        return "\(own[..<colon]):\(address.port)"
    }

    private static func clientMemory(_ setting: Setting?, under resident: ResidentMemoryOptions?)
        throws(OptionsError) -> Int
    {
        let (least, standard): (Int, Int) = (16 << 20, 256 << 20)
        guard let setting else {
            return resident.map { max(least, min(standard, $0.limit / 8)) } ?? standard
        }
        let bytes: Int = try setting.bytes(in: least...1 << 40)
        if let limit = resident?.limit, bytes > limit / 4 {
            throw setting.error(
                "\(setting.value) is more than a quarter of --resident-memory; lower it to"
                    + " \(limit >> 22)mi, or leave it unset")
        }
        return bytes
    }

    private static func member(_ setting: Setting) throws(OptionsError) -> MemberID {
        let number = try setting.integer(in: 1...Int(UInt16.max))
        guard let id = MemberID(UInt64(number)) else {
            throw setting.error("\(number) is not a valid member ID")
        }
        return id
    }
}
