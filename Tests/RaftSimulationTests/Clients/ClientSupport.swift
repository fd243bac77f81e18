// SPDX-License-Identifier: Apache-2.0

import RaftTransport
import SwiftRaftPlatform

@testable import Raft

/// A counter whose outputs show how often each command was executed.
struct RemoteCounter: StateMachine, Codable {
    var total = 0
    init(_: Void) {}
    mutating func apply(_ command: Int, _: ApplyContext) -> Int {
        total &+= command
        return total
    }

    static let current = RaftQuery("total") { (counter: RemoteCounter) in counter.total }
    static let times = RaftQuery("times") { (counter: RemoteCounter, factor: Int) in
        counter.total &* factor
    }
}

func clientSecret(_ name: String = "clients") throws -> ClientSecret {
    try ClientSecret(Array("the secret of the \(name)".utf8))
}

/// Members on loopback, each with a client service on a free port.
final class ServedCluster: Sendable {
    let nodes: [RaftNode<RemoteCounter>]
    let services: [ClientService<RemoteCounter>]
    let addresses: [String]
    let directory: String
    private let tasks: [Task<Void, Never>]

    /// - Parameter tls: Returns the services' TLS options, given a directory for the files.
    init(
        members: Int, options: ClientServiceOptions = ClientServiceOptions(),
        queries: [AnyRaftQuery<RemoteCounter>] = [],
        tls: (String) throws -> TLSOptions? = { _ in nil },
        authorize: (@Sendable (ClientIdentity, ClientRequest<Int>) -> Bool)? = nil
    ) throws {
        let directory = "/tmp/raft-client-\(Process.processID)-\(SystemRandom.uint64())"
        try Files.makeDirectory(directory)
        let tls = try tls(directory)
        let network = InMemoryNetwork()
        let names = (1...members).map { "member-\($0)" }
        let known = Locked<[String]>([])
        var options = options
        options.clientAddress = { peer in known.withLock { $0[Int(peer.id.rawValue) - 1] } }
        nodes = try (1...members).map { number in
            try RaftNode<RemoteCounter>(
                NodeConfiguration(member: number, of: names), transport: network.makeTransport(),
                fileSystem: POSIXFileSystem(directory: "\(directory)/\(number)"))
        }
        let services = try nodes.map { node in
            try ClientService(
                node, listen: "127.0.0.1:0",
                secret: try clientSecret().accepting(try clientSecret("old clients").named("old")),
                tls: tls, queries: [RemoteCounter.current, RemoteCounter.times] + queries,
                options: options, authorize: { authorize?($0, $1) ?? true })
        }
        let addresses = services.map(\.address)
        known.withLock { $0 = addresses }
        self.services = services
        self.addresses = addresses
        self.directory = directory
        tasks =
            nodes.map { node in Task { try? await node.run() } }
            + services.map { service in Task { try? await service.run() } }
    }

    /// Runs a test, and then stops the members and removes their files.
    func run(_ body: (ServedCluster) async throws -> Void) async throws {
        var failure: (any Error)?
        do { try await body(self) } catch { failure = error }
        for task in tasks { task.cancel() }
        for task in tasks { await task.value }
        try await onThread { [directory] in
            let remover = try Process.spawn(
                "/bin/rm", arguments: ["-r", directory], environment: [:])
            _ = try remover.wait(timeoutMilliseconds: 60_000)
        }
        if let failure { throw failure }
    }
}

/// A client engine and a service engine that are connected by hand, without a node. The command -1 is not authorized.
struct EnginePair {
    var client: ClientEngine
    var service: ServiceEngine
    var now = MonotonicTime.zero
    var status = EnginePair.status(cluster: 1)
    /// The addresses that the client has dialed. Their count is the id of its connection.
    var dialed: [String] = []
    var closed: [Int] = []
    /// The commands and queries that the service has passed on.
    var work: [ServiceWork] = []
    var cancelled: [ServiceWork.RequestID] = []

    init(
        client options: RaftClientOptions = .init(), service limits: ClientServiceOptions = .init(),
        versions: (client: UInt16, service: UInt16) = (ClientWire.version, ClientWire.version)
    ) {
        var random = SplitMix64(seed: 1)
        client = ClientEngine(
            addresses: ["seed"], secret: nil, options: options, version: versions.client
        ) { random.next() }
        service = ServiceEngine(
            for: RemoteCounter.self, secret: nil, options: limits, version: versions.service,
            authorize: { if case .command(-1) = $1 { false } else { true } },
            clientAddress: { peer, _ in peer.address },
            random: { random.next() })
        service.isReady = true
    }

    static func status(cluster: UInt64) -> NodeStatus {
        NodeStatus(
            member: .highest, cluster: ClusterID(high: 0, low: cluster), role: .follower,
            isLearner: false,
            term: .zero, leader: nil, commitIndex: .zero, appliedIndex: .zero, stateHash: nil,
            lastIndex: .zero,
            snapshotIndex: .zero, isTakingSnapshot: false, logBytes: 0, voters: [], learners: [],
            diskSilence: nil,
            clusterTime: .zero, wallClockOffsetMilliseconds: nil, clockAlarm: nil,
            machineVersion: nil)
    }

    /// Submits commands and lets both ends work.
    mutating func propose(_ commands: [Int]) -> RemoteCall {
        let call = RemoteCall(commands, of: RemoteCounter.self, deadline: now + .seconds(1))
        client.submit(call)
        exchange()
        return call
    }

    /// Lets both ends work for 100 ms. Each session gets the next id, and commands wait in `work`.
    mutating func exchange() {
        for _ in 0..<10 {
            now = now + .milliseconds(10)
            for action in client.poll(at: now) {
                switch action {
                case .connect(let address):
                    dialed.append(address)
                    service.connected(dialed.count, at: now)
                    client.connected()
                case .send(let bytes): service.received(bytes, on: dialed.count, at: now)
                case .disconnect: service.disconnected(dialed.count)
                }
            }
            let next = service.takeWork(at: now)
            if next.needsStatus { service.update(status) }
            for session in next.sessions {
                service.finish(session.ticket, .session(SessionID(now.nanoseconds)))
            }
            if !next.tickets.isEmpty || !next.queries.isEmpty { work.append(next) }
            cancelled += next.cancelled
            for action in service.flush(at: now) {
                switch action {
                case .send(let id, let bytes):
                    if id == dialed.count { client.received(bytes, at: now) }
                case .close(let id): closed.append(id)
                }
            }
        }
    }

    /// Gives all commands of the latest batch the same result.
    mutating func answer(_ result: Result<Applied<Int>, ProposalError>) {
        let tickets = work.last?.tickets ?? []
        service.finish(
            tickets, tickets.indices.map { ProposalResult(ordinal: $0, result: result) },
            of: RemoteCounter.self)
        exchange()
    }

    /// Opens a connection by hand, and returns its authenticated stream.
    mutating func authenticate(_ id: Int) -> SealedStream {
        let hello = ClientWire.hello { 7 }
        service.connected(id, at: now)
        service.received(hello, on: id, at: now)
        var hellos = hello
        for case .send(id, let bytes) in service.flush(at: now) { hellos += bytes }
        var stream = SealedStream(key: HMAC(key: []), hellos: hellos, isClient: true)
        stream.records.write(ClientWire.Request.authenticate.rawValue)
        service.received(stream.takeOutput(), on: id, at: now)
        exchange()
        return stream
    }
}

extension RemoteCall {
    /// The error of the first request, if it has failed.
    var error: RaftClientError? {
        if case .failure(let error) = items.first?.result { error } else { nil }
    }
}
