// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import RaftSimulation

/// Writes to one group after another while `KV.GROUP SNAPSHOT` runs, and checks that the snapshots have a prefix of the writes.
/// A transaction across groups runs at the same time.
final class BarrierWorkload: FeatureClient {
    /// The writes of this round in order, each with its entry once that is committed.
    private var writes:
        [(key: String, database: UInt8, value: String, entry: (group: GroupNumber, index: Int)?)] =
            []
    private var isWriting: Bool = false
    private var lastValue: Int = 0

    override func beginRound() {
        (writes, isWriting) = ([], true)
        write(on: connect())
        if let node = cluster.nodeIDs.filter(cluster.acceptsAnyKeys).randomElement(using: &random) {
            let tags: ArraySlice<String> = ShardedWorkloads.tags.shuffled(using: &random).prefix(3)
            send(
                [["MSET"] + tags.flatMap { ["saved" + $0, "\(lastValue)"] }], on: connect(to: node)
            ) { _ in }
        }
        send(
            [
                ["KV.GROUP", "SNAPSHOT", "\(random.one(of: [20, 250]))"]
                    + cluster.nodeIDs.map { "\($0)" }
            ], on: connect(.client)
        ) {
            [unowned self] result in
            isWriting = false
            guard let rows = result.replies.first?.elements else { return }
            check(Self.snapshots(in: rows))
        }
    }

    /// Reads the reply to `KV.GROUP SNAPSHOT`.
    static func snapshots(in rows: [Value]) -> [(group: GroupNumber, index: Int)] {
        rows.map { (GroupNumber($0[position: 0].integer ?? 0), Int($0[position: 2].integer ?? 0)) }
    }

    override func observe(_ store: borrowing KVStore, of group: GroupNumber) {
        guard isWriting, let last = writes.last, last.entry == nil,
            store.query(last.database, ["GET", last.key]).text == last.value
        else { return }
        writes[writes.count - 1].entry = (group, (cluster.groups.hashes[group]?.count ?? 1) - 1)
    }

    private func write(on connection: ClientConnection) {
        lastValue += 1
        let key: String = "ordered" + random.one(of: ShardedWorkloads.tags)
        let database: UInt8 = drawDatabase()
        writes.append((key, database, "\(lastValue)", nil))
        send([["SET", key, "\(lastValue)"]], in: database, on: connection) {
            [unowned self] result in
            if isWriting, writes.count < (cluster.profile.has(.singleSlotCalls) ? 30 : 2),
                result.replies.first?.text == "OK"
            {
                write(on: connection)
            }
        }
    }

    private func check(_ snapshots: [(group: GroupNumber, index: Int)]) {
        cluster.transactions.checkBackup(snapshots)
        let areIncluded: [Bool] = writes.compactMap(\.entry).compactMap { entry in
            snapshots.first { $0.group == entry.group }.map { entry.index <= $0.index }
        }
        guard areIncluded.drop(while: { $0 }).contains(true) else {
            return cluster.findings.reach(.backupAtOneTime)
        }
        cluster.violations.report(
            "a backup has one point in time",
            found: "it has these writes of one client: \(areIncluded)",
            expected: "every write before the last that it has")
    }
}
