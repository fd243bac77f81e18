// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The command that orders a member's replies to `TIME` before those of later scripts.
package enum ScriptClock: CommandFamily {
    static let all: [CommandSpec] = [
        .storeWrite(
            730, "kv.timefloor", 2, [.admin, .noscript], .server, since: "1.0.0",
            "Make scripts read a later time than this one: microseconds", syntax: "", keys: .none,
            from: .independentCommands
        ) { store, call throws(KVError) in
            store.raiseScriptTime(to: try call.integer())
            return .ok
        }.ofMembers
    ]

    /// The command after which scripts read a later time than `reading`.
    package static func command(after reading: Int64) -> KVCommand {
        KVCommand(own: "kv.timefloor", Array(String(reading).utf8))
    }
}

extension KVStore {
    /// The latest time that a script has read, in microseconds; 0 if none has.
    package var latestScriptTime: Int64 { clock.readings.latest }

    /// The store's time as clients see it, in milliseconds.
    var clientTime: Int64 { now &- clock.lead }

    /// Answers a script's call of `TIME`.
    /// - Parameter earlier: The script's reading. It has only one, because the time for expiry stands still too.
    mutating func takeScriptTime(_ earlier: inout Int64?) -> KVReply {
        let time: Int64 = clientTime
        guard semantics.has(.independentCommands) else {
            return .array([time / 1000, time % 1000 * 1000].map { .bytes(Array(String($0).utf8)) })
        }
        let clock: LogClock = clock
        let reading: Int64 =
            earlier ?? clock.repeatable?.readings.next { clock.readings.next(at: time) }
            ?? clock.readings.next(at: time)
        earlier = reading
        return .array(MicrosecondClock.words(of: reading).map { .bytes($0) })
    }

    /// Moves the time for expiry on by the milliseconds that the readings of a transaction have used up.
    ///
    /// That ends no TTL early, because a script takes longer than a microsecond. Readings that are ahead for another
    /// reason do not count, and neither does the last millisecond, of which they may have used only a little.
    /// - Parameter start: The ``latestScriptTime`` before the transaction.
    @inline(never)
    mutating func spendScriptTime(since start: Int64) {
        let end: Int64 = latestScriptTime / 1000
        let milliseconds: Int64 = min(end - start / 1000, end - 1 - clientTime)
        if milliseconds > 0 { clock.time = ClusterTime(milliseconds: now + milliseconds) }
    }

    /// Makes scripts read a later time than a reading of a member or of another group.
    mutating func raiseScriptTime(to reading: Int64) {
        guard semantics.has(.independentCommands) else { return }
        clock.readings.raise(to: reading, at: clientTime)
    }
}
