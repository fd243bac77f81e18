// SPDX-License-Identifier: Apache-2.0

import Linearizability
import Raft

/// How fresh a user wants its reads to be on the connection it has, and what it has seen there.
///
/// A connection is answered from one member's state, which never goes back: so a stale read is no older than what was
/// answered on the connection before.
struct KVFreshness {
    /// Whether the user ever wants anything but fresh reads.
    private let varies: Bool
    private var random: SplitMix64
    /// Whether reads may be old.
    private(set) var isStale = false
    /// The last call answered there that was no stale read.
    private(set) var newest: OperationID?
    /// Where the calls on the connection stand in the history, if their order matters beyond one pipeline.
    private var sequence: Int?

    init(varies: Bool, random: SplitMix64) {
        self.varies = varies
        self.random = random
    }

    /// The sequence of the next pipeline.
    mutating func sequence(or new: @autoclosure () -> Int) -> Int {
        guard varies else { return new() }
        let current = sequence ?? new()
        sequence = current
        return current
    }

    /// Now and then a command that changes how fresh the reads behind it are.
    mutating func drawChange() -> [[UInt8]]? {
        guard varies, random.next(below: 6) == 0 else { return nil }
        isStale.toggle()
        let isBounded = isStale && random.next(below: 2) == 0
        let words =
            isBounded
            ? ["READONLY", "MAXAGE", "\(random.next(below: 300))"]
            : [isStale ? "READONLY" : random.next(below: 2) == 0 ? "READWRITE" : "RESET"]
        return words.map { Array($0.utf8) }
    }

    /// Enters an answer into the history.
    mutating func enter(
        _ answer: KeyValueAnswer, to call: OperationID, mayBeOld: Bool,
        into history: inout KeyValueHistory, at time: UInt64
    ) {
        if mayBeOld {
            history.return(call, answer, notBefore: newest, at: time)
        } else {
            history.return(call, answer, at: time)
            newest = max(newest ?? call, call)
        }
    }

    /// Enters a call whose outcome is unknown into the history.
    func enterUnknown(_ call: OperationID, into history: inout KeyValueHistory) {
        // A stale read behind it may have seen it or not.
        if varies { history.leaveSequence(call) }
        history.returnUnknown(call)
    }

    /// The connection is gone; the next one begins with fresh reads.
    mutating func connectionEnded() {
        isStale = false
        newest = nil
        sequence = nil
    }
}
