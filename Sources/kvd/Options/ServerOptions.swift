// SPDX-License-Identifier: Apache-2.0

import Platform
import Raft
import RaftTransport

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
    /// By which the member may be called by HTTP, besides addresses.
    var httpNames: [String]
    var clusterSecret: ClusterSecret?
    /// nil for nothing encrypted.
    var tls: TLSOptions?
    var password: [UInt8]?
    /// As whom the member says that when it joins.
    var joinUser: String
    var maximumClients: Int
    /// Bytes of memory for what is held for clients.
    var clientMemory: Int
    /// The most bytes of data that writes may add to; nil for any number.
    var maximumMemory: Int?
    /// After how many bytes of log a snapshot is taken.
    var snapshotLogBytes: Int
    var clockJumpLimit: Interval
    /// How long members hear nothing of a leader before they elect another, at least.
    var electionTimeout: Interval
    /// Whether a leader answers reads by itself for a while, see `CoreOptions.usesLeases`.
    var usesLeases: Bool
    var logLevel: Log.Level
    var logFormat: Log.Format

    /// What can be set.
    static let names =
        [
            "id", "data-dir", "initial-cluster", "join", "peer-address", "client-address",
            "http-address", "advertise-peer-address", "advertise-client-address",
            "advertise-http-address", "http-names", "max-clients", "max-memory", "client-memory",
            "cluster-secret-file", "other-cluster-secret-file", "password-file", "join-user",
            "insecure", "snapshot-log", "clock-jump-limit", "election-timeout", "leases", "config",
            "log-level",
            "log-format",
        ] + TLSOptions.names

    /// Reads and checks everything that was given.
    init(_ settings: Settings) throws(OptionsError) {
        let join = settings["join"]
        let id =
            join == nil
            ? try Self.member(settings.required("id", "the number of this member, 1 … 65535")) : nil
        dataDirectory = try settings.required(
            "data-dir", "the directory where this member keeps its data"
        ).text()
        if let id {
            let cluster = try settings.required(
                "initial-cluster", "the members to found the cluster with, ID=HOST:PORT,…")
            let members = try Self.members(cluster)
            guard let own = members.first(where: { $0.id == id }) else {
                throw cluster.error("member \(id), which this is, is not among \(cluster.value)")
            }
            role = .founder(id, among: members)
            if let address = settings["peer-address"] {
                peerAddress = try address.address()
            } else {
                peerAddress = try Setting(value: own.address, source: cluster.source).address()
            }
            advertisedPeerAddress = own.address
        } else {
            if let other = settings["id"] ?? settings["initial-cluster"] {
                throw other.error(
                    "it has no meaning with --join: the cluster gives the member its number")
            }
            role = .newcomer(through: try join.map(Self.contacts) ?? [])
            peerAddress = try settings["peer-address"]?.address() ?? .loopback(port: 7379)
            advertisedPeerAddress = peerAddress.description
        }
        if let address = settings["advertise-peer-address"] {
            advertisedPeerAddress = try Self.place(address.value, of: address)
        } else if case .newcomer = role, peerAddress.isUnspecified || peerAddress.port == 0 {
            throw OptionsError(
                "other members can't find this one at \(peerAddress): say where they do with "
                    + "--advertise-peer-address HOST:PORT")
        }
        if let address = settings["advertise-client-address"] {
            advertisedClientAddress = try Self.place(address.value, of: address)
        }
        if let address = settings["advertise-http-address"] {
            advertisedHTTPAddress = try Self.place(address.value, of: address)
        }
        clientAddress = try settings["client-address"]?.address() ?? .loopback(port: 6379)
        httpAddress = try settings["http-address"]?.address()
        httpNames =
            try settings["http-names"]?.text().split(separator: ",").map { String($0) } ?? []
        clusterSecret = try settings["cluster-secret-file"].map(Self.clusterSecret)
        if let file = settings["other-cluster-secret-file"] {
            guard let secret = clusterSecret else {
                throw file.error("it has no meaning without --cluster-secret-file")
            }
            clusterSecret = secret.accepting(try Self.clusterSecret(in: file))
        }
        let isInsecure = try settings["insecure"]?.truth() ?? false
        guard isInsecure || clusterSecret != nil || peerAddress.isLoopback else {
            throw OptionsError(
                "members would listen at \(peerAddress) for whoever says that he is one: give all of"
                    + " them the same --cluster-secret-file, or say --insecure")
        }
        if let file = settings["password-file"] {
            let secret = try file.secret()
            guard !secret.isEmpty else { throw file.error("\(file.value) holds no password") }
            password = secret
        }
        joinUser = try settings["join-user"]?.text() ?? "default"
        tls = try TLSOptions(settings)
        let isKnown = password != nil || tls?.knowsClients == true
        for address in [clientAddress, httpAddress].compactMap({ $0 }) {
            guard isInsecure || isKnown || address.isLoopback else {
                throw OptionsError(
                    "clients would be served at \(address) whoever they are: give them a password with"
                        + " --password-file, or certificates with --tls-auth-clients yes, or say --insecure"
                )
            }
        }
        maximumClients = try settings["max-clients"]?.integer(in: 1...1_000_000) ?? 10_000
        maximumMemory = try settings["max-memory"]?.bytes(in: 1...(1 << 50))
        clientMemory = try settings["client-memory"]?.bytes(in: 16 << 20...1 << 40) ?? 256 << 20
        snapshotLogBytes = try settings["snapshot-log"]?.bytes(in: 1 << 20...1 << 40) ?? 32 << 20
        let jumpDays = try settings["clock-jump-limit"]?.integer(in: 0...36_500) ?? 7
        clockJumpLimit = .seconds(UInt64(jumpDays) * 86_400)
        electionTimeout = .milliseconds(
            UInt64(try settings["election-timeout"]?.integer(in: 100...60_000) ?? 300))
        usesLeases = try settings["leases"]?.truth() ?? false
        logLevel = try settings["log-level"]?.choice(Log.Level.self) ?? .info
        logFormat = try settings["log-format"]?.choice(Log.Format.self) ?? .text
    }

    /// The members to found a cluster with; none if it joins one.
    var initialMembers: [Peer] {
        if case .founder(_, let members) = role { members } else { [] }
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

    private static func clusterSecret(in file: Setting) throws(OptionsError) -> ClusterSecret {
        let secret = try file.secret()
        do throws(RaftError) { return try ClusterSecret(secret) } catch {
            throw file.error(
                "\(error.message); head -c 32 /dev/urandom | base64 > \(file.value) makes one, for all"
                    + " members")
        }
    }

    /// Reads `HOST:PORT,HOST:PORT,…`.
    private static func contacts(_ setting: Setting) throws(OptionsError) -> [String] {
        var contacts: [String] = []
        for part in setting.value.split(separator: ",", omittingEmptySubsequences: false) {
            contacts.append(try place(String(part), of: setting))
        }
        return contacts
    }

    /// Checks the form `HOST:PORT`: names need not be known here.
    private static func place(
        _ text: String, of setting: Setting
    ) throws(OptionsError) -> String {
        guard let colon = text.lastIndex(of: ":"), colon > text.startIndex,
            UInt16(text[text.index(after: colon)...]) != nil
        else { throw setting.error("\"\(text)\" is not of the form HOST:PORT") }
        return text
    }

    private static func member(_ setting: Setting) throws(OptionsError) -> MemberID {
        let number = try setting.integer(in: 1...Int(UInt16.max))
        guard let id = MemberID(UInt64(number)) else {
            throw setting.error("\(number) cannot be the number of a member")
        }
        return id
    }

    /// Reads `1=HOST:PORT,2=HOST:PORT,…`.
    private static func members(_ setting: Setting) throws(OptionsError) -> [Peer] {
        var members: [Peer] = []
        for part in setting.value.split(separator: ",", omittingEmptySubsequences: false) {
            let pair = part.split(separator: "=", maxSplits: 1)
            guard pair.count == 2, let number = UInt64(pair[0]), let id = MemberID(number) else {
                throw setting.error("\"\(part)\" is not of the form ID=HOST:PORT")
            }
            let address = try place(String(pair[1]), of: setting)
            if members.contains(where: { $0.id == id }) {
                throw setting.error("member \(id) is listed twice")
            }
            if members.contains(where: { $0.address == address }) {
                throw setting.error("two members have the address \(address)")
            }
            members.append(Peer(id: id, address: address))
        }
        guard members.count <= 9 else {
            throw setting.error("\(members.count) members are more than nine")
        }
        return members
    }
}
