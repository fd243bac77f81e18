// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// Takes the gateway's replies apart as they come, long values piece by piece.
struct ReplyReader {
    /// A reply, or a part of one.
    enum Part: Equatable {
        case status(String)
        case error(String)
        case integer(Int64)
        case null
        /// A list of so many replies begins.
        case list(Int)
        /// A value of so many bytes begins.
        case value(Int)
        /// The next bytes of it, by where they lie.
        case bytes(Range<Int>)
        /// It ends.
        case valueEnd
    }

    private var line: [UInt8] = []
    /// Bytes of a value that are to come, its line break included.
    private var left: Int?

    private static let lineBreakBytes = 2

    /// Takes the next part from the front.
    /// - Parameter most: The most bytes of a value to take.
    /// - Returns: The part, if there is a whole one, and how many bytes were taken.
    mutating func next(_ bytes: UnsafeRawBufferPointer, most: Int) -> (part: Part?, taken: Int) {
        if let left {
            if left > Self.lineBreakBytes {
                let count = min(left - Self.lineBreakBytes, bytes.count, most)
                self.left = left - count
                return (count > 0 ? .bytes(0..<count) : nil, count)
            }
            let count = min(left, bytes.count)
            self.left = left == count ? nil : left - count
            return (left == count ? .valueEnd : nil, count)
        }
        guard let end = unsafe bytes.firstIndex(of: UInt8(ascii: "\n")) else {
            unsafe line.append(contentsOf: bytes)
            return (nil, bytes.count)
        }
        let rest = unsafe UnsafeRawBufferPointer(rebasing: bytes[...end])
        if line.isEmpty { return (unsafe part(rest), end + 1) }
        let whole = unsafe line + Array(rest)
        line = []
        return (unsafe whole.withUnsafeBytes { unsafe part($0) }, end + 1)
    }

    /// What the line says that has come to its end.
    private mutating func part(_ line: UnsafeRawBufferPointer) -> Part {
        let rest = unsafe UnsafeRawBufferPointer(rebasing: line.dropFirst().dropLast(2))
        switch unsafe line.first {
        case UInt8(ascii: "-"): return unsafe .error(String(decoding: rest, as: UTF8.self))
        case UInt8(ascii: ":"): return unsafe .integer(Self.number(rest))
        case UInt8(ascii: "$"):
            let count = unsafe Int(Self.number(rest))
            guard count >= 0 else { return .null }
            left = count + Self.lineBreakBytes
            return .value(count)
        case UInt8(ascii: "*"):
            let count = unsafe Int(Self.number(rest))
            return count < 0 ? .null : .list(count)
        default: return unsafe .status(String(decoding: rest, as: UTF8.self))
        }
    }

    /// The gateway has written it: nothing can be wrong with it.
    private static func number(_ text: UnsafeRawBufferPointer) -> Int64 {
        let isNegative = unsafe text.first == UInt8(ascii: "-")
        let size = unsafe text.dropFirst(isNegative ? 1 : 0).reduce(Int64(0)) {
            10 &* $0 &+ Int64($1 & 0xf)
        }
        return isNegative ? 0 &- size : size
    }
}
