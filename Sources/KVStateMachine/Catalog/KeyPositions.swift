// SPDX-License-Identifier: Apache-2.0

/// The positions of a command's keys among its arguments. All are zero if it has no keys.
package struct KeyPositions: Sendable, Equatable {
    package let first: Int
    /// Counted from the end if negative.
    package let last: Int
    package let step: Int
    /// True if the command treats each key independently, so that it can run in parts.
    /// Its reply is then the sum or the list of the replies for each key.
    var areIndependent = false
    /// The number of arguments for each element after the key, if the command treats each element independently.
    /// Such a command can run in parts too. It is 0 for any other command.
    var argumentsPerElement = 0
    /// The number of arguments between the key and the elements.
    var argumentsBefore = 0
    /// True if the keys follow the word `STREAMS`, and are followed by as many other arguments.
    package var areInStreams = false
    /// True if an integer reply is that of the last part. Otherwise it is the sum over all parts.
    var answersLast = false
    /// True if the command records the change of each key itself.
    var areNotedApart = false
    /// True if the argument before the first key is the number of keys.
    /// It is harmless to treat the arguments after the keys as keys too.
    package var areCounted = false

    package static let none = KeyPositions(first: 0, last: 0, step: 0)
    static let one = KeyPositions(first: 1, last: 1, step: 1)
    static let two = KeyPositions(first: 1, last: 2, step: 1)
    /// Any number of keys that one operation uses together.
    static let together = KeyPositions(first: 1, last: -1, step: 1)
    /// One key, then `others` fixed arguments, then any number of elements with `count` arguments each.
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
    /// Any number of keys that one operation uses together, followed by one other argument.
    static let allButLast = KeyPositions(first: 1, last: -2, step: 1)
    /// Any number of keys, each treated independently.
    static let all = KeyPositions(first: 1, last: -1, step: 1, areIndependent: true)
    /// Any number of key-value pairs that one operation uses together.
    static let pairsTogether = KeyPositions(first: 1, last: -1, step: 2, areNotedApart: true)
    /// Any number of key-value pairs, each treated independently.
    static let pairs = KeyPositions(
        first: 1, last: -1, step: 2, areIndependent: true, areNotedApart: true)

    /// True if the only key is the first argument, and the command does not record its change itself.
    var isOne: Bool { first == 1 && last == 1 && !areNotedApart }

    /// The default complexity, for a command that looks up each key once.
    var complexity: StaticString {
        if argumentsPerElement > 0 { return "O(N) where N is the number of elements named." }
        return last < 0 ? "O(N) where N is the number of keys." : "O(1)"
    }

    /// True if the argument at `index` may be a key.
    package func contains(_ index: Int) -> Bool {
        step > 0 && index >= first && (last < 0 || index <= last)
            && (step == 1 || (index - first) % step == 0)
    }
}
