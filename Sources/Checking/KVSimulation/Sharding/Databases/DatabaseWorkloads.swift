// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftSimulation

/// Owns the checked workloads of one of the databases 1 to 15. Their keys are in any slots, and their scripts declare none.
final class DatabaseWorkloads {
    let database: UInt8
    private let transactions: TransactionWorkload
    private let retries: [RetryWorkload]
    private let metadata: [KeyMetadataWorkload]
    private let lists: ListWorkload

    init(in database: UInt8, userCount: Int, _ cluster: ShardedCluster) {
        self.database = database
        // Database 0 has keys with the same names, so a write in the wrong database shows.
        transactions = TransactionWorkload(
            cluster.violations, database: database, hashTags: ShardedWorkloads.tags,
            declaresKeys: false)
        retries = (0..<userCount).map {
            RetryWorkload(user: 100 * Int(database) + $0, cluster.violations)
        }
        metadata = (0..<userCount).map { KeyMetadataWorkload(user: $0, cluster) }
        lists = ListWorkload(cluster.violations)
    }

    func call(_ context: CallContext, _ random: inout SplitMix64) -> ClientCall {
        let tags: [String] = Array(
            ShardedWorkloads.tags.shuffled(using: &random).prefix(random.number(in: 1...3)))
        var call: ClientCall =
            switch random.next(below: 16) {
            case 0..<3: retries[context.user].call(tags: tags, &random).call
            case 3, 4: lists.pipeline(tag: tags[0], &random)
            case 5, 6: lists.linkedQueues(&random)
            case 7, 8: metadata[context.user].expiry(tag: "", database: database, &random)
            case 9: metadata[context.user].revision(tag: "")
            case 10, 11: ClientCall(commands: [ChangeWatcher.write(&random)])
            case 12: transactions.callWithRegisters(context, &random)
            case _: transactions.call(context, &random)
            }
        call.database = database
        return call
    }

    /// Compares the data of a settled cluster with what the clients have seen.
    func inspect(_ checker: SettlementChecker) {
        let now: MonotonicTime = checker.cluster.scheduler.now
        transactions.inspect(called: now, now: now + .milliseconds(1)) { checker.query($1, in: $0) }
        for workload in retries { workload.check { checker.query($0, in: database) } }
        lists.check { checker.query($0, in: database) }
    }

    func checkHistory() { transactions.check() }
}
