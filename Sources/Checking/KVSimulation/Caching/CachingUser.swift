// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A user with a client-side cache. It reads the keys that it lacks, and keeps each value until an invalidation arrives.
///
/// It stays connected through errors and waits long for replies, so that it remains on a member that is cut off.
final class CachingUser: ConnectedUser<CachingUser.Purpose> {
    /// What a reply means to the user.
    enum Purpose {
        /// The connection is useless if the command fails.
        case setUp
        case read(key: String)
        case write
        case barrier
    }

    private static let timeout: Interval = .seconds(5)
    /// The script does not declare the key that it reads.
    private static let readScript: String = "return redis.call(unpack(ARGV))"

    private let workloads: CachingWorkloads
    /// nil without a connection.
    private var cache: ClientCache?
    private var readsStale: Bool = false

    init(number: Int, workloads: CachingWorkloads, random: SplitMix64) {
        self.workloads = workloads
        super.init(number: number, random: random)
    }

    override func beginCall(_ turn: inout UserTurn) {
        guard let ticket = turn.nextCall() else {
            // A member with a tracking client is never idle.
            turn.disconnect()
            return dropCache()
        }
        random = ticket.random
        isCalling = true
        turn.wake(after: Self.timeout)
        guard let cache, !random.isOne(in: 100) else {
            dropCache()
            member = random.number(in: 0...turn.members - 1)
            return turn.connect(to: member)
        }
        guard cache.missingKeys.isEmpty || random.isOne(in: 3) else {
            return sendReads(of: cache.missingKeys, &turn)
        }
        cache.beginBarrier(isLinearizable: !readsStale)
        send([["DBSIZE"]], for: .barrier, &turn)
    }

    override func connected(_ turn: inout UserTurn) {
        let isBroadcast: Bool = random.isOne(in: 2)
        var tracking: [String] = ["CLIENT", "TRACKING", "ON"]
        if isBroadcast { tracking += ["BCAST", "PREFIX", CachedKeys.prefix] }
        if random.isOne(in: 3) { tracking.append("NOLOOP") }
        cache = workloads.openCache(of: number, onMemberAt: member, isBroadcast: isBroadcast)
        readsStale = random.isOne(in: 2)
        let commands: [[String]] = [
            ["HELLO", "3"], ["SELECT", "\(CachedKeys.database)"], tracking,
            [readsStale ? "READONLY" : "READWRITE"],
        ]
        send(commands, for: .setUp, &turn)
        // Without a cache, the user ignores the replies until the call times out.
        if cache == nil { forgetConnection() }
    }

    /// Reads some keys, sometimes in a script or behind a write of the user's own.
    private func sendReads(of keys: [String], _ turn: inout UserTurn) {
        let mayWrite: Bool = !workloads.isQuiet(at: turn.now)
        for key in keys.shuffled(using: &random).prefix(random.number(in: 1...4)) {
            if mayWrite, CachedKeys.strings.contains(key), random.isOne(in: 12) {
                queue([["SET", key, workloads.cachedKeys.nextValue()]], for: .write)
            }
            let script: [String] =
                mayWrite && random.isOne(in: 12) ? ["EVAL", Self.readScript, "0"] : []
            queue([script + CachedKeys.read(key)], for: .read(key: key))
        }
        flush(&turn)
    }

    override func receive(_ message: Value, _ turn: inout UserTurn) {
        if case .push = message { return takePush(message) }
        guard let purpose = takePurpose() else { return report("\(message) without a request") }
        let hasFailed: Bool = message.errorCode != nil
        if AcceptedErrors.ofCalls.rejects(message) { report("\(message)") }
        switch purpose {
        case .setUp: if hasFailed { return fail(&turn) }
        case .read(let key): if !hasFailed { cache?.store(message.outline, for: key) }
        case .write: break
        case .barrier: if !hasFailed { cache?.finishBarrier() }
        }
        if awaited.isEmpty { endCall(isAcknowledged: !hasFailed, &turn) }
    }

    private func takePush(_ message: Value) {
        guard message[position: 0].text == "invalidate" else { return report("\(message)") }
        if message[position: 1] == .null { cache?.flush() }
        for key in message[position: 1].texts { cache?.invalidate(key) }
    }

    override func fail(_ turn: inout UserTurn) {
        dropCache()
        super.fail(&turn)
    }

    private func dropCache() {
        forgetConnection()
        cache = nil
        workloads.closeCache(of: number)
    }

    override func rest(_ turn: inout UserTurn) {
        turn.wake(after: workloads.pause(for: number, at: turn.now, &random))
    }

    override func report(_ found: String) {
        workloads.violations.reportInvalidReply("\(found), at caching client \(number)")
    }
}
