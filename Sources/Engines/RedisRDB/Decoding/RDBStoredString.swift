// SPDX-License-Identifier: Apache-2.0

/// A string as the RDB format stores it, plain or compressed. It can be decoded in slices.
package struct RDBStoredString {
    /// The length of the decoded string.
    package let length: Int
    private let buffer: [UInt8]
    private let isCompressed: Bool
    /// The range of the buffer that has not been decoded yet.
    private(set) var rest: Range<Int>

    private static var malformed: RDBError { RDBError("a compressed string is malformed") }

    init(_ range: Range<Int>, of buffer: [UInt8], length: Int, isCompressed: Bool) throws(RDBError)
    {
        // Three bytes expand to at most 264.
        guard length / 88 <= range.count else { throw Self.malformed }
        (self.buffer, rest, self.length, self.isCompressed) = (buffer, range, length, isCompressed)
    }

    /// Decodes further bytes.
    /// - Parameters:
    ///   - text: What has been decoded so far.
    ///   - goal: The length of `text` at which to pause. It may be exceeded by a few hundred bytes.
    /// - Returns: Whether the string is complete.
    package mutating func decode(into text: inout [UInt8], until goal: Int) throws(RDBError) -> Bool
    {
        if isCompressed {
            try expand(into: &text, until: goal)
        } else {
            let next: Range<Int> = rest.prefix(goal - text.count)
            text += buffer[next]
            rest = next.upperBound..<rest.upperBound
        }
        guard rest.isEmpty else { return false }
        guard text.count == length else { throw Self.malformed }
        return true
    }

    /// Decompresses LZF, which consists of literal runs and references to earlier output.
    private mutating func expand(into text: inout [UInt8], until goal: Int) throws(RDBError) {
        let (stored, end): ([UInt8], Int) = (buffer, rest.upperBound)
        var index: Int = rest.lowerBound
        while index < end, text.count < goal {
            let code: Int = Int(stored[index])
            let operands: Int = code < 32 ? code + 1 : code >> 5 == 7 ? 2 : 1
            guard operands < end - index else { throw Self.malformed }
            if code < 32 {
                guard operands <= length - text.count else { throw Self.malformed }
                text += stored[(index + 1)...(index + operands)]
            } else {
                var run: Int = 2 + code >> 5 + (operands == 2 ? Int(stored[index + 1]) : 0)
                let distance: Int = (code & 31) << 8 + Int(stored[index + operands]) + 1
                guard distance <= text.count, run <= length - text.count else {
                    throw Self.malformed
                }
                while run > 0 {
                    text.append(text[text.count - distance])
                    run -= 1
                }
            }
            index += 1 + operands
        }
        rest = index..<end
    }
}
