// SPDX-License-Identifier: Apache-2.0

import RESP
import Raft
import RaftSimulation

/// A user with a client-side cache. It reads the keys that it lacks, and keeps each value until an invalidation arrives.
///
/// It stays connected through errors and waits long for replies, so that it remains on a member that is cut off.
final class CachingUser: SimulatedUser {
    /// What a reply means to the user.
    private enum Purpose {
        /// The connection is useless if the command fails.
        case setUp
        case read(key: String)
        case write
        case barrier
    }

    private typealias Step = (command: [String], purpose: Purpose)

    private static let timeout: Interval = .seconds(5)
    /// The script does not declare the key that it reads.
    private static let readScript: String = "return redis.call(unpack(ARGV))"

    private let number: Int
    private let workloads: CachingWorkloads
    private var random: SplitMix64
    private var member: Int = 0
    private var parser: ReplyParser = ReplyParser()
    /// nil without a connection.
    private var cache: ClientCache?
    private var readsStale: Bool = false
    private var isCalling: Bool = false
    /// One for each reply that is outstanding, oldest first.
    private var awaited: [Purpose] = []

    init(number: Int, workloads: CachingWorkloads, random: SplitMix64) {
        self.number = number
        self.workloads = workloads
        self.random = random
    }

    func take(_ event: UserEvent, _ turn: inout UserTurn) {
        switch event {
        case .started: rest(&turn)
        case .woken: if isCalling { disconnect(&turn) } else { beginCall(&turn) }
        case .connected: setUp(&turn)
        case .refused, .disconnected: disconnect(&turn)
        case .received(let bytes):
            parser.append(bytes)
            do throws(ReplyError) {
                while cache != nil, let message = try parser.next() { take(message, &turn) }
            } catch {
                report("\(error)")
            }
        }
    }

    private func beginCall(_ turn: inout UserTurn) {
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
            return send(drawReads(of: cache.missingKeys, at: turn.now), &turn)
        }
        cache.beginBarrier(isLinearizable: !readsStale)
        send([(["DBSIZE"], .barrier)], &turn)
    }

    private func setUp(_ turn: inout UserTurn) {
        let isBroadcast: Bool = random.isOne(in: 2)
        var tracking: [String] = ["CLIENT", "TRACKING", "ON"]
        if isBroadcast { tracking += ["BCAST", "PREFIX", CachedKeys.prefix] }
        if random.isOne(in: 3) { tracking.append("NOLOOP") }
        parser = ReplyParser()
        cache = workloads.openCache(of: number, onMemberAt: member, isBroadcast: isBroadcast)
        readsStale = random.isOne(in: 2)
        let commands: [[String]] = [
            ["HELLO", "3"], ["SELECT", "\(CachedKeys.database)"], tracking,
            [readsStale ? "READONLY" : "READWRITE"],
        ]
        send(commands.map { ($0, .setUp) }, &turn)
    }

    /// Reads some keys, sometimes in a script or behind a write of the user's own.
    private func drawReads(of keys: [String], at now: MonotonicTime) -> [Step] {
        let mayWrite: Bool = !workloads.isQuiet(at: now)
        var steps: [Step] = []
        for key in keys.shuffled(using: &random).prefix(random.number(in: 1...4)) {
            if mayWrite, CachedKeys.strings.contains(key), random.isOne(in: 12) {
                steps.append((["SET", key, workloads.cachedKeys.nextValue()], .write))
            }
            let script: [String] =
                mayWrite && random.isOne(in: 12) ? ["EVAL", Self.readScript, "0"] : []
            steps.append((script + CachedKeys.read(key), .read(key: key)))
        }
        return steps
    }

    private func send(_ steps: [Step], _ turn: inout UserTurn) {
        var bytes: [UInt8] = []
        for step in steps { RequestWriter.append(step.command, to: &bytes) }
        awaited = steps.map(\.purpose)
        turn.send(bytes)
    }

    private func take(_ message: Value, _ turn: inout UserTurn) {
        if case .push = message { return takePush(message) }
        guard !awaited.isEmpty else { return report("\(message) without a request") }
        let hasFailed: Bool = message.errorCode != nil
        if hasFailed, case .reply = CallResult.Outcome(message) { report("\(message)") }
        switch awaited.removeFirst() {
        case .setUp: if hasFailed { return disconnect(&turn) }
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

    private func disconnect(_ turn: inout UserTurn) {
        turn.disconnect()
        dropCache()
        if isCalling { endCall(isAcknowledged: false, &turn) }
    }

    private func dropCache() {
        cache = nil
        workloads.closeCache(of: number)
    }

    private func endCall(isAcknowledged: Bool, _ turn: inout UserTurn) {
        isCalling = false
        awaited = []
        turn.ended(isAcknowledged: isAcknowledged)
        rest(&turn)
    }

    private func rest(_ turn: inout UserTurn) {
        turn.wake(after: workloads.pause(for: number, at: turn.now, &random))
    }

    private func report(_ found: String) {
        workloads.violations.report(
            "answers are those of a store", found: "\(found), at caching client \(number)",
            expected: "a valid reply to the command")
    }
}
