// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// Caches a key with `CLIENT TRACKING`, changes it through any node, and expects the invalidation before its next reply.
final class TrackingWorkload: FeatureClient {
    override func beginRound() {
        let key: String = "tracked" + random.one(of: ShardedWorkloads.tags)
        let cache: ClientConnection = connect()
        let database: UInt8 = drawDatabase()
        var isInvalidated: Bool = false
        cache.onEvent = {
            if $0[position: 1].elements == nil || $0[position: 1].texts.contains(key) {
                isInvalidated = true
            }
        }
        let tracking: [String] =
            ["CLIENT", "TRACKING", "ON"]
            + (random.isOne(in: 3) ? ["BCAST", "PREFIX", "tracked"] : [])
        let write: [String] =
            random.isOne(in: 2)
            ? ["INCR", key] : ["EVAL", "return redis.call('INCR', KEYS[1])", "1", key]
        send([["HELLO", "3"], tracking, ["GET", key]], in: database, on: cache) {
            [unowned self] result in
            guard result.hasSucceeded else { return }
            send([write], in: database, on: connect()) { [unowned self] result in
                guard result.replies.first?.integer != nil else { return }
                send([["EXISTS", "other" + key]], in: database, on: cache) {
                    [unowned self] result in
                    guard result.replies.first?.integer != nil else { return }
                    guard !isInvalidated else { return cluster.findings.exercise(.tracking) }
                    cluster.violations.report(
                        "an invalidation arrives before the reply to a later read",
                        found: "none for \(key) from node \(cache.node)",
                        expected: "an invalidation, or a closed connection")
                }
            }
        }
    }
}
