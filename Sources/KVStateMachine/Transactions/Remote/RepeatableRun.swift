// SPDX-License-Identifier: Apache-2.0

import Raft

/// Gives a block of commands the same time and the same random numbers, in whichever log entry it runs.
final class RepeatableRun {
    let time: Int64
    var readings: RoundReadings = RoundReadings()
    private let seed: UInt64
    private var commandCount: UInt64 = 0
    /// The number of `SPOP` commands so far for each key. Never iterated.
    private var popCounts: [DatabaseKey: UInt64] = [:]

    init(of id: TransactionID, at time: Int64) { (seed, self.time) = (id.nonce, time) }

    /// Calls `body`, which runs a slice of the commands.
    func slice<Result>(on store: inout KVStore, _ body: (inout KVStore) -> Result) -> Result {
        let now: ClusterTime = exchange(&store.clock.time, with: ClusterTime(milliseconds: time))
        store.clock.repeatable = self
        defer { (store.clock.time, store.clock.repeatable) = (now, nil) }
        return body(&store)
    }

    func didRun(_ call: CommandCall, reply: KVReply) {
        commandCount += 1
        guard call.command.name == "spop", !reply.isError, let key = call.allArguments.first else {
            return
        }
        popCounts[DatabaseKey(key.bytes, in: call.command.database), default: 0] += 1
    }

    /// The seed of the running command.
    var commandSeed: UInt64 { mixed(commandCount) }

    /// Returns the seed for a command's random choices on a key.
    ///
    /// A `commit` repeats only the writes of a trial, so the seed of a write must not depend on other commands.
    func seed(for call: CommandCall, _ key: Key) -> UInt64 {
        guard call.turn == 0, call.command.kind == .write else {
            return commandSeed ^ UInt64(call.turn) << 32
        }
        return mixed(
            ~popCounts[DatabaseKey(key.bytes.bytes, in: call.command.database), default: 0])
    }

    private func mixed(_ count: UInt64) -> UInt64 { ValueDigest.seed(seed, count) }
}
