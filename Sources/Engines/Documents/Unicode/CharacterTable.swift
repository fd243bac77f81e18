// SPDX-License-Identifier: Apache-2.0

/// A mapping of the Unicode Character Database. The standard library's tables change with its version, so members could differ.
package struct CharacterTable: Sendable {
    /// In ascending order.
    package private(set) var codes: [UInt32] = []
    private var starts: [Int] = [0]
    private var values: [UInt32] = []

    /// - Parameter text: Records of hexadecimal numbers: a code and its values. The code and the first value are relative to those of
    ///   the previous record, and `*n` repeats a record.
    package init(_ text: String) {
        var (code, first): (Int, Int) = (0, 0)
        for record in Array(text.utf8).split(whereSeparator: { $0 <= 0x20 }) {
            var numbers: [Int] = record.split { $0 == 0x2C || $0 == 0x2A }
                .compactMap { Int(String(decoding: $0, as: UTF8.self), radix: 16) }
            for _ in 0..<(record.contains(0x2A) ? numbers.removeLast() : 1) {
                (code, first) = (code + numbers[0], first + numbers[1])
                codes.append(UInt32(code))
                values.append(UInt32(first))
                for number in numbers[2...] { values.append(UInt32(number)) }
                starts.append(values.count)
            }
        }
    }

    package subscript(code: UInt32) -> ArraySlice<UInt32>? {
        let index: Int = lastIndex(upTo: code)
        return index >= 0 && codes[index] == code ? values(at: index) : nil
    }

    package func values(at index: Int) -> ArraySlice<UInt32> {
        values[starts[index]..<starts[index + 1]]
    }

    /// The first value of the last code that is not greater.
    package func value(upTo code: UInt32) -> UInt32 {
        values[starts[max(0, lastIndex(upTo: code))]]
    }

    private func lastIndex(upTo code: UInt32) -> Int {
        var (low, high): (Int, Int) = (0, codes.count)
        while low < high {
            let middle: Int = (low + high) / 2
            if codes[middle] <= code { low = middle + 1 } else { high = middle }
        }
        return low - 1
    }
}
