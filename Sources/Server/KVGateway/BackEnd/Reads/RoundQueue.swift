// SPDX-License-Identifier: Apache-2.0

/// Owns pending operations (rounds), such as read batches, and finds each by its sequence number in constant time.
///
/// Rounds are numbered consecutively and may finish in any order. A finished round leaves an empty slot until all
/// earlier rounds have finished. The queue's length is therefore bounded by how long the oldest round can stay pending.
struct RoundQueue<Round> {
    private var rounds: [Round?] = []
    /// The number of `rounds[0]`.
    private var firstNumber: UInt64 = 1
    /// The number of empty slots at the front of `rounds`.
    private var start = 0

    /// The sequence number of the next round to be appended.
    var nextNumber: UInt64 { firstNumber + UInt64(rounds.count) }

    /// True if no round is pending.
    var isEmpty: Bool { start == rounds.count }

    /// The pending rounds, oldest first.
    var all: [Round] { rounds[start...].compactMap(\.self) }

    /// Appends a round, which gets the current ``nextNumber``.
    mutating func append(_ round: Round) { rounds.append(round) }

    /// Accesses a pending round in place; nil if the round has finished.
    subscript(number: UInt64) -> Round? {
        get { index(of: number).flatMap { rounds[$0] } }
        _modify {
            if let index = index(of: number) {
                yield &rounds[index]
            } else {
                var none: Round?
                yield &none
                precondition(none == nil, "round \(number) was not appended")
            }
        }
    }

    /// Removes and returns a pending round; nil if the round has already finished.
    mutating func take(_ number: UInt64) -> Round? {
        guard let index = index(of: number), let round = rounds[index] else { return nil }
        rounds[index] = nil
        while start < rounds.count, rounds[start] == nil { start += 1 }
        compact()
        return round
    }

    /// Removes and returns the oldest pending round, if its number is at most `number`.
    mutating func takeFirst(through number: UInt64) -> Round? {
        guard start < rounds.count, firstNumber + UInt64(start) <= number else { return nil }
        return take(firstNumber + UInt64(start))
    }

    private func index(of number: UInt64) -> Int? {
        number >= firstNumber && number < nextNumber ? Int(number - firstNumber) : nil
    }

    private mutating func compact() {
        if start == rounds.count {
            firstNumber += UInt64(rounds.count)
            rounds.removeAll(keepingCapacity: true)
            start = 0
        } else if start > 64, start > rounds.count / 2 {
            rounds.removeFirst(start)
            firstNumber += UInt64(start)
            start = 0
        }
    }
}
