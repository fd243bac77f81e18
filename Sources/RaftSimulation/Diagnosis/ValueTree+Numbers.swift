// SPDX-License-Identifier: Apache-2.0

extension ValueTree {
    /// The text of each number in a scalar value: the value itself, or the unsigned decimals inside a string.
    private var numerals: [Substring] {
        guard kind == .leaf else { return [] }
        // A value that is not a string is one number. Cut it at a space, after which a `Duration` has its unit.
        guard name.hasPrefix("\"") else { return [name.prefix { $0 != " " }] }
        return name.split { !$0.isNumber && $0 != "." }.flatMap { run in
            let parts = run.split(separator: ".")
            return parts.count == 2 ? [run[parts[0].startIndex..<parts[1].endIndex]] : parts
        }
    }

    /// The text of the first number that varies among the values, once for each of them.
    ///
    /// Returns nil unless all values are numbers, or strings that contain equally many numbers.
    static func varyingNumerals(in values: [ValueTree]) -> [String]? {
        let rows = values.map(\.numerals)
        guard let first = rows.first, rows.allSatisfy({ $0.count == first.count }),
            let column = first.indices.first(where: { column in
                rows.contains { $0[column] != first[column] }
            })
        else { return nil }
        return rows.map { String($0[column]) }
    }

    /// The first number that varies among the values, once for each of them, or an empty array if there is none.
    static func varyingNumbers(in values: [ValueTree]) -> [Double] {
        let numbers = (varyingNumerals(in: values) ?? []).compactMap { Double($0) }
        return numbers.count == values.count ? numbers : []
    }
}
