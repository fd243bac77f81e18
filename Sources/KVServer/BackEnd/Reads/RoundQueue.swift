// SPDX-License-Identifier: Apache-2.0

/// Rounds under way, found by number in constant time; numbers are given in order.
///
/// Rounds end in any order. One that has ended leaves a hole until all before it have ended, so the
/// length is bounded by how long the oldest may take.
struct RoundQueue<Round> {
    private var rounds: [Round?] = []
    /// The number of `rounds[0]`.
    private var firstNumber: UInt64 = 1
    /// Holes at the front.
    private var start = 0

    /// The number that the next round gets.
    var nextNumber: UInt64 { firstNumber + UInt64(rounds.count) }

    /// Whether no round is under way.
    var isEmpty: Bool { start == rounds.count }

    /// Adds a round, whose number was ``nextNumber``.
    mutating func append(_ round: Round) { rounds.append(round) }

    /// A round under way, to be looked at and changed in place; nil if it has ended.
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

    /// Takes a round out that ends; nil if it has ended.
    mutating func take(_ number: UInt64) -> Round? {
        guard let index = index(of: number), let round = rounds[index] else { return nil }
        rounds[index] = nil
        while start < rounds.count, rounds[start] == nil { start += 1 }
        compact()
        return round
    }

    /// Takes the oldest round out, if its number is at most `number`.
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
