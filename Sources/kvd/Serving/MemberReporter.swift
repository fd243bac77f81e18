// SPDX-License-Identifier: Apache-2.0

import KVArchive
import KVControl
import KVRouting
import KVStateMachine
import KVWeb
import Raft
import RaftTransport
import SwiftRaftPlatform

/// Finds out how the member is and where the others are, for those who ask by HTTP.
///
/// Confined to the loop.
final class MemberReporter: @unchecked Sendable {
    let node: RaftNode<KVStore>
    private let clients: ClientServer
    private let transport: TCPTransport
    private let own: MemberAddresses
    private let disk: DiskSpace
    private let loop: EventLoop
    private let startedAt = SystemClock.wallMilliseconds()
    /// nil without TLS.
    var encryption: Encryption?
    /// nil without `--archive`.
    var archiver: Archiver?
    /// How often another leader was heard of.
    var leaderChanges: UInt64 = 0

    /// For so long a read may take that shows that this member can answer.
    static let readTimeout = Interval.seconds(1)

    /// - Parameters:
    ///   - own: Where this member is.
    ///   - directory: Where its data is.
    init(
        _ node: RaftNode<KVStore>, _ clients: ClientServer, _ transport: TCPTransport,
        loop: EventLoop, own: MemberAddresses, directory: String
    ) {
        self.loop = loop
        self.node = node
        self.clients = clients
        self.transport = transport
        self.own = own
        disk = DiskSpace(of: directory)
    }

    /// Where the members are, as far as they have told each other.
    var addresses: [MemberAddresses] {
        let contacts = transport.contacts
        let peers = node.assumeOnEventLoop().configuration?.members ?? []
        return peers.map { peer in
            if peer.id == own.member { return own }
            return MemberAddresses(
                peer.id, peer: peer.address, contact: contacts[peer.id] ?? "")
        }
    }

    /// Where the members' dashboards are. A newcomer goes by who has connected to it: it is asked before it has the log
    /// that says who is a member.
    var pages: [String] {
        guard node.assumeOnEventLoop().configuration == nil else {
            return addresses.compactMap(\.http)
        }
        return transport.contacts.sorted { $0.key < $1.key }
            .compactMap { MemberAddresses($0.key, contact: $0.value).http }
    }

    /// Finds out what a question needs, and calls back in this turn or a later one.
    func answer(_ question: WebQuestion, _ answer: @escaping (WebAnswer) -> Void) {
        let body = Handover { answer(.report($0)) }
        switch question {
        case .canStop(let member):
            guard let maintenance = wokenGateway.maintenance else {
                return report { body.take($0) }
            }
            maintenance.canStop(member ?? own.member) { answer(.verdict($0)) }
        case .report(let member):
            guard let relay = wokenGateway.relay else { return answer(.relayed(nil)) }
            relay.report(of: member) { answer(.relayed($0)) }
        case .cluster, .groups, .metrics: report { body.take($0) }
        case .snapshot:
            Task { [self] in
                let timeout = Duration.nanoseconds(Self.readTimeout.nanoseconds)
                let isOnDisk = (try? await node.snapshot(timeout: timeout)) != nil
                loop.perform { [self] in
                    report {
                        var report = $0
                        report.isReadable = isOnDisk
                        body.take(report)
                    }
                }
            }
        case .readiness where clients.gateway.routing.map { $0.groups[0].leader == nil } == true:
            // The node may be ready all the same, and a probe would time out while the read waits.
            report { body.take($0) }
        case .readiness:
            node.read(.linearizable, timeout: Self.readTimeout) { [self] _, _ in
                report { [self] in checkLinks(of: $0, body) }
            } failure: { [self] _ in
                report { body.take($0) }
            }
        }
    }

    /// Lets other members ask for this one's `GET /v1/cluster`.
    func answerOtherMembers() {
        clients.gateway.relay?.describe = { [weak self] reply in
            let body: Handover = Handover { reply($0.clusterBody) }
            self?.report { body.take($0) }
        }
    }

    /// The gateway, for work that arrives between its iterations.
    private var wokenGateway: Gateway {
        clients.gateway.advanceTime(to: MonotonicTime(nanoseconds: loop.now))
        loop.wake()
        return clients.gateway
    }

    /// Completes the readiness of a member that has confirmed a read.
    private func checkLinks(of report: MemberReport, _ body: Handover) {
        var report: MemberReport = report
        report.isReadable = true
        guard report.startupProblem == nil, let maintenance = wokenGateway.maintenance else {
            return body.take(report)
        }
        maintenance.checkLinks { problem in
            report.startupProblem = problem
            body.take(report)
        }
    }

    func report(_ body: @escaping @Sendable (MemberReport) -> Void) {
        node.promptStatus { [self] status in
            var report = MemberReport(status: status)
            report.members = addresses
            report.version = KVD.version
            report.store = node.assumeOnEventLoop().glance { $0.statistics }
            report.databases = node.assumeOnEventLoop().glance {
                $0.keyspace.map { ($0.database, $0.keys) }
            }
            clients.describe(in: &report)
            report.transport = transport.metrics
            report.certificateExpiry = encryption?.credentials.context.expiry
            report.isRenewalRefused = encryption?.problem != nil
            report.archive = archiver?.report
            report.disk = disk.space
            report.process.residentBytes = ProcessMemory.residentBytes
            report.process.processorNanoseconds = SystemClock.processNanoseconds()
            report.process.startedAt = startedAt
            report.leaderChanges = leaderChanges
            report.logWriteTimes = status.logWriteTimes
            report.turnTimes = status.turnTimes
            body(report)
        }
    }
}

/// A closure on its way through a member's callbacks, which come back to the loop that it belongs to.
struct Handover: @unchecked Sendable {
    let take: (MemberReport) -> Void

    init(_ take: @escaping (MemberReport) -> Void) { self.take = take }
}

extension MemberAddresses {
    /// What a member tells the others when it connects: `peer=H:P client=H:P http=H:P`.
    var contact: String {
        [("peer", peer), ("client", client), ("http", http)]
            .compactMap { name, address in address.map { "\(name)=\($0)" } }
            .joined(separator: " ")
    }

    /// Understands what another member has told.
    /// - Parameter peer: Its peer address, if that is known better.
    init(_ member: MemberID, peer: String? = nil, contact: String) {
        self.init(member, peer: peer)
        for part in contact.split(separator: " ") {
            let pair = part.split(separator: "=", maxSplits: 1)
            guard pair.count == 2, (try? SocketAddress.check(String(pair[1]))) != nil else {
                continue
            }
            switch pair[0] {
            case "peer": self.peer = peer ?? String(pair[1])
            case "client": client = String(pair[1])
            case "http": http = String(pair[1])
            default: break
            }
        }
    }
}
