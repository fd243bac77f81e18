// SPDX-License-Identifier: Apache-2.0

/// Where a command's keys stand among its arguments; all zero: it has none.
package struct KeyPositions: Sendable, Equatable {
    package let first: Int
    /// Counted from the end if negative.
    package let last: Int
    package let step: Int
    /// Whether the command does to each key what it would do to that one alone: then it can be carried out on some of
    /// them after others, and what it answers is the sum or the list of what it answers for each.
    var areIndependent = false
    /// How many arguments belong to each element that follows the key, if the command does to each what it would do to
    /// that one alone: then it can be carried out in parts, too. 0 if it does not.
    var argumentsPerElement = 0
    /// How many arguments stand between the key and the elements.
    var argumentsBefore = 0
    /// Whether they stand behind the word `STREAMS`, with as many other arguments behind them.
    package var areInStreams = false
    /// Whether the answer is that of the last part, where the parts answer numbers; else their sum.
    var answersLast = false
    /// Whether the command tells by itself what becomes of each key.
    var areNotedApart = false
    /// Whether a number before the first says how many keys there are. Nothing goes wrong if what follows them is taken for
    /// keys, too.
    package var areCounted = false

    package static let none = KeyPositions(first: 0, last: 0, step: 0)
    static let one = KeyPositions(first: 1, last: 1, step: 1)
    static let two = KeyPositions(first: 1, last: 2, step: 1)
    /// Any number of keys that one thing is done with.
    static let together = KeyPositions(first: 1, last: -1, step: 1)
    /// A key, and behind it any number of elements with so many arguments each.
    static func elements(
        of count: Int, behind others: Int = 0, answersLast: Bool = false
    ) -> KeyPositions {
        KeyPositions(
            first: 1, last: 1, step: 1, argumentsPerElement: count, argumentsBefore: others,
            answersLast: answersLast)
    }
    static let inStreams = KeyPositions(first: 0, last: 0, step: 0, areInStreams: true)
    package static func from(_ first: Int, through last: Int) -> KeyPositions {
        KeyPositions(first: first, last: last, step: 1)
    }
    /// As many keys as the argument before the first says.
    static func counted(from first: Int) -> KeyPositions {
        KeyPositions(first: first, last: -1, step: 1, areCounted: true)
    }
    /// Any number of keys that one thing is done with, and something else behind them.
    static let allButLast = KeyPositions(first: 1, last: -2, step: 1)
    /// Any number of keys, each on its own.
    static let all = KeyPositions(first: 1, last: -1, step: 1, areIndependent: true)
    /// Any number of keys, each with a value, that one thing is done with.
    static let pairsTogether = KeyPositions(first: 1, last: -1, step: 2, areNotedApart: true)
    /// Any number of keys, each with a value and on its own.
    static let pairs = KeyPositions(
        first: 1, last: -1, step: 2, areIndependent: true, areNotedApart: true)

    /// Whether there is one, the first argument, and the command leaves it to others to tell what becomes of it.
    var isOne: Bool { first == 1 && last == 1 && !areNotedApart }

    /// What a command costs that looks each key up.
    var complexity: StaticString {
        if argumentsPerElement > 0 { return "O(N) where N is the number of elements named." }
        return last < 0 ? "O(N) where N is the number of keys." : "O(1)"
    }

    /// Whether a key may stand there.
    package func contains(_ index: Int) -> Bool {
        step > 0 && index >= first && (last < 0 || index <= last)
            && (step == 1 || (index - first) % step == 0)
    }
}
