// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

extension KeySpec {
    /// The indexes of the keys, as Redis finds them for `COMMAND GETKEYS`; nil if the arguments are malformed.
    func indexes(in arguments: RequestArguments) -> [Int]? {
        let end = arguments.count
        switch search {
        case .range(let first, let last, let step):
            let last = last < 0 ? end + last : first + last
            return first <= last && last < end
                ? Array(stride(from: first, through: last, by: step)) : nil
        case .counted(let index, let step):
            guard index < end, let count = arguments.integer(at: index), count > 0,
                count <= (end - index + step - 2) / step
            else { return nil }
            return (0..<Int(count)).map { index + 1 + $0 * step }
        case .after(let word, let start):
            return Self.index(after: word, from: start, in: arguments).map { [$0] } ?? []
        case .streams(let start):
            guard let first = Self.index(after: "STREAMS", from: start, in: arguments) else {
                return []
            }
            return Array(first..<first + (end - first) / 2)
        case .unknown: return []
        }
    }

    private static func index(
        after word: StaticString, from start: Int, in arguments: RequestArguments
    ) -> Int? {
        stride(from: start, to: arguments.count - 1, by: 1)
            .first { arguments.matches($0, word) }.map { $0 + 1 }
    }
}
