// SPDX-License-Identifier: Apache-2.0

/// The functions of expressions that cut and join texts. As in RediSearch, they count bytes.
enum TextFunctions {
    private static var maximumParts: Int { 1024 }

    /// A negative offset counts from the end, and a negative length leaves out so many bytes there.
    static func substring(_ operands: [Value]) -> Value {
        guard let text = operands[0].bytes, let first = operands[1].number,
            let second = operands[2].number
        else { return .null }
        let (offset, length): (Int, Int) = (
            Int(max(-1e9, min(first, 1e9))), Int(max(-1e9, min(second, 1e9)))
        )
        let rest: ArraySlice<UInt8> = offset < 0 ? text.suffix(-offset) : text.dropFirst(offset)
        return .text(Array(length < 0 ? rest.dropLast(-length) : rest.prefix(length)))
    }

    static func format(_ operands: [Value]) throws -> Value {
        guard var pattern = operands[0].bytes?[...] else { return .null }
        var (values, text): (ArraySlice<Value>, [UInt8]) = (operands.dropFirst(), [])
        while let byte = pattern.popFirst() {
            let specifier: UInt8? = byte == UInt8(ascii: "%") ? pattern.popFirst() : byte
            if specifier == byte {
                text.append(byte)
            } else if specifier == UInt8(ascii: "s"), let value = values.popFirst() {
                text += value.bytes ?? [UInt8]("(null)")
            } else {
                throw SearchError("format takes only %% and %s, and needs a value for each %s")
            }
        }
        return .text(text)
    }

    /// - Parameter operands: A text, the bytes that separate its parts, and the bytes that are trimmed from them.
    static func split(_ operands: [Value]) throws -> Value {
        let texts: [[UInt8]] = operands.compactMap(\.bytes)
        guard texts.count == operands.count else { return .null }
        let separators: Set<UInt8> = Set(texts.count > 1 ? texts[1] : [0x2C])
        let blanks: Set<UInt8> = Set(texts.count > 2 ? texts[2] : [0x20])
        let parts: [ArraySlice<UInt8>] = texts[0].split(
            maxSplits: maximumParts, whereSeparator: separators.contains)
        guard parts.count <= maximumParts else {
            throw SearchError(limit: "split returns at most \(maximumParts) parts")
        }
        return .list(
            parts.compactMap { part in
                part.lastIndex { !blanks.contains($0) }.map {
                    .text(Array(part[...$0].drop(while: blanks.contains)))
                }
            })
    }

    /// Counts overlapping occurrences in linear time, with the Knuth-Morris-Pratt algorithm.
    static func count(_ part: [UInt8], in text: [UInt8]) -> Int {
        guard !part.isEmpty else { return text.count + 1 }
        var (borders, length): ([Int32], Int) = ([0], 0)
        func advance(by byte: UInt8) -> Int {
            while length > 0, length == part.count || part[length] != byte {
                length = Int(borders[length - 1])
            }
            if part[length] == byte { length += 1 }
            return length
        }
        for byte in part.dropFirst() { borders.append(Int32(advance(by: byte))) }
        length = 0
        return text.count { advance(by: $0) == part.count }
    }
}
