// SPDX-License-Identifier: Apache-2.0

/// A short description of an input that may be very deep or very wide.
///
/// | Pattern | Input |
/// | --- | --- |
/// | `«3:a,»` | `a,a,a,` |
/// | `«3:(¦x¦)»` | `(((x)))` |
/// | `«3:v§ »` | `v0 v1 v2 ` |
///
/// Operators nest. All other bytes stand for themselves, so any bytes are a pattern.
struct FuzzPattern {
    /// The second byte of each operator in UTF-8.
    private enum Mark: UInt8 {
        case open = 0xAB
        case divider = 0xA6
        case close = 0xBB
        case counter = 0xA7
    }

    private struct Group {
        var count = 0
        var parts: [[UInt8]] = [[]]
    }

    private static let lead: UInt8 = 0xC2
    let bytes: [UInt8]

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// The digits of each operator's count.
    var counts: [Range<Int>] { bytes.indices.compactMap(count(at:)) }

    /// - Parameter limit: The bytes that all repetitions may add. Counts are lowered to fit, so brackets stay balanced.
    func expanded(limit: Int) -> [UInt8] {
        var groups = [Group()]
        var free = limit
        var position = 0
        func append(_ bytes: some Sequence<UInt8>) {
            let last = groups.count - 1
            groups[last].parts[groups[last].parts.count - 1] += bytes
        }
        while position < bytes.count {
            if let digits = count(at: position) {
                groups.append(Group(count: bytes[digits].reduce(0) { $0 * 10 + Int($1 - 48) }))
                position = digits.upperBound + 1
            } else if groups.count > 1, mark(at: position) == .divider {
                groups[groups.count - 1].parts.append([])
                position += 2
            } else if groups.count > 1, mark(at: position) == .close {
                append(Self.expand(groups.removeLast(), &free))
                position += 2
            } else {
                let end = bytes[(position + 1)...].firstIndex(of: Self.lead) ?? bytes.count
                append(bytes[position..<end])
                position = end
            }
        }
        return groups.flatMap(\.parts).reduce([], +)
    }

    private func mark(at position: Int) -> Mark? {
        bytes[position] == Self.lead && position + 1 < bytes.count
            ? Mark(rawValue: bytes[position + 1]) : nil
    }

    private func count(at position: Int) -> Range<Int>? {
        guard mark(at: position) == .open else { return nil }
        let digits = bytes[(position + 2)...].prefix(7).prefix { (48...57).contains($0) }
        return bytes[digits.endIndex...].first == UInt8(ascii: ":") ? digits.indices : nil
    }

    private static func expand(_ group: Group, _ free: inout Int) -> [UInt8] {
        let parts = group.parts + [[], []]
        let counter = [lead, Mark.counter.rawValue]
        let sides = [parts[0], parts[2]].map {
            $0.split(separator: counter, omittingEmptySubsequences: false)
        }
        // A counter has two bytes, and its value up to six.
        let size = parts[0].count + parts[2].count + 4 * (sides[0].count + sides[1].count - 2)
        let count = size == 0 ? 0 : min(group.count, 1 + free / size)
        free -= max(0, count - 1) * size
        var result: [UInt8] = []
        for (pieces, rest) in zip(sides, [parts[1], []]) {
            for number in 0..<count {
                result += pieces[0]
                for piece in pieces.dropFirst() { result += String(number).utf8 + piece }
            }
            result += rest
        }
        return result
    }
}
