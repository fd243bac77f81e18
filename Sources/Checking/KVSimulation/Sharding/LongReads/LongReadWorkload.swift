// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import RESP
internal import Raft
internal import RaftSimulation

/// Replaces one ``Inventory`` after another in transactions, while other connections run long reads.
///
/// Each result must equal a full scan of one state between its call and its reply. A pipeline's states must not go back.
final class LongReadWorkload: FeatureClient {
    private let tags: [String]
    private var hasIndex: Bool = false
    /// False if a group may lack the index, because its creation was in doubt.
    private var isIndexEverywhere: Bool = false
    /// The versions that were acknowledged, in order.
    private var acknowledged: [Int] = []
    /// Those that are in flight or in doubt. They may take effect at any time.
    private var unknown: [Int] = []
    private var lastVersion: Int = 0
    private var readerCount: Int = 0

    init(_ cluster: ShardedCluster, random: SplitMix64) {
        var random: SplitMix64 = random
        tags = random.isOne(in: 3) ? ["{a}"] : ["{a}", "{b}", "{c}", "{d}"]
        super.init(cluster, longestPause: 150, random: random)
    }

    override func beginRound() {
        let nodes: [MemberID] = cluster.nodeIDs.filter(cluster.acceptsAnyKeys)
        guard !nodes.isEmpty else { return start() }
        let node: MemberID = random.one(of: nodes)
        if !hasIndex { createIndex(on: connect(to: node)) }
        for reader in [node, node, random.one(of: nodes)] { verify(on: connect(to: reader)) }
        write(times: 8, on: connect(to: random.one(of: nodes)))
    }

    override func verify(on connection: ClientConnection) {
        guard let first = acknowledged.indices.last else { return }
        let reads: [Inventory.Read] = (0...random.next(below: 2)).map { _ in
            random.one(of: Inventory.Read.allCases.filter { hasIndex || !$0.isQuery })
        }
        let commands: [[String]] = reads.map(Inventory(version: 0, tags: tags).command)
        // In a sharded cluster, a transaction cannot search.
        let isAtomic: Bool = !cluster.profile.has(.sharding) && random.isOne(in: 3)
        readerCount += 1
        send(isAtomic ? ClientCall.transaction(commands) : commands, on: connection) {
            [unowned self] result in
            readerCount -= 1
            let replies: [Value] = isAtomic ? result.replies.last?.elements ?? [] : result.replies
            check(Array(zip(reads, replies)), since: first, isAtomic: isAtomic)
        }
    }

    private func createIndex(on connection: ClientConnection) {
        send([Inventory.createIndex], on: connection) { [unowned self] result in
            isIndexEverywhere = result.replies.first == .simpleString("OK")
            hasIndex =
                isIndexEverywhere || result.replies.first == .error("ERR Index already exists")
        }
    }

    private func write(times: Int, on connection: ClientConnection) {
        lastVersion += 1
        let version: Int = lastVersion
        unknown.append(version)
        let commands: [[String]] = Inventory(version: version, tags: tags).writes(
            isFirst: acknowledged.isEmpty)
        send(ClientCall.transaction(commands), on: connection) { [unowned self] result in
            if result.outcome != .unknown { unknown.removeAll { $0 == version } }
            guard case .reply(let reply) = result.outcome, reply.elements != nil else { return }
            acknowledged.append(version)
            if readerCount > 0, times > 1 { write(times: times - 1, on: connection) }
        }
    }

    private func check(_ results: [(Inventory.Read, Value)], since first: Int, isAtomic: Bool) {
        var versions: [Int] = acknowledged[first...] + unknown
        for (read, reply) in results where reply.outcome == .reply(reply) {
            if read.isQuery, reply.errorCode != nil, !isIndexEverywhere { continue }
            let rows: [String] = Inventory.rows(of: reply, to: read)
            let scans: [[String]] = versions.map { Inventory(version: $0, tags: tags).scan(read) }
            let matches: [Int] = zip(versions, scans).filter { $0.1 == rows }.map(\.0)
            guard let oldest = matches.min() else {
                return cluster.violations.report(
                    "a long read equals a full scan of one state between its call and its reply",
                    found: "\(reply.text ?? "\(rows)") for \(read)", expected: "one of \(scans)")
            }
            if results.count == 1, matches.allSatisfy({ $0 < acknowledged.last ?? 0 }) {
                cluster.findings.reach(read.isQuery ? .queryOfOldState : .longReadOfOldState)
            }
            versions = isAtomic ? matches : versions.filter { $0 >= oldest || unknown.contains($0) }
        }
    }
}
