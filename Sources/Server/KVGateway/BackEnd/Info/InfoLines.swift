// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Collects the text of `INFO` or of one of its sections, or that of `CLUSTER INFO`.
///
/// Some tools, such as collectd, take the first place where a name occurs. So a field comes before those whose names
/// contain its name.
package struct InfoLines {
    package typealias Fields = [(name: String, value: String)]

    private var writer: ByteWriter = ByteWriter()

    init(_ fields: Fields = []) {
        writer.bytes.reserveCapacity(960)
        add(fields)
    }

    var text: String { String(decoding: writer.bytes, as: UTF8.self) }

    mutating func add(_ name: String, _ value: String) { add(name, suffix: "", value) }

    @inline(__always)
    mutating func add(_ name: String, _ value: some BinaryInteger) {
        add(name, isNegative: value < 0, magnitude: UInt64(truncatingIfNeeded: value.magnitude))
    }

    mutating func add(_ name: String, flag: Bool) { add(name, flag ? "1" : "0") }

    mutating func add(_ fields: Fields) { for (name, value) in fields { add(name, value) } }

    mutating func addSection(_ title: String, _ lines: InfoLines) {
        writer.bytes += (writer.bytes.isEmpty ? "# " : "\r\n# ").utf8
        writer.bytes += title.utf8
        writer.bytes += "\r\n".utf8
        writer.bytes += lines.writer.bytes
    }

    /// Adds a size, and the same in readable form.
    mutating func add(_ name: String, bytes: Int) {
        add(name, bytes)
        add(name, suffix: "_human", MemoryReport.text(of: bytes))
    }

    /// Adds a quotient with two decimal places; zero if the divisor is zero.
    mutating func add(
        _ name: String, _ dividend: some BinaryInteger, over divisor: some BinaryInteger,
        unit: String = ""
    ) {
        let text: String = decimal(
            UInt64(clamping: dividend), over: UInt64(clamping: divisor), places: 2)
        add(name, text + unit)
    }

    /// Adds fields that measure something that kvd never has or does.
    mutating func addZeros(_ names: String...) { for name in names { add(name, "0") } }

    private mutating func add(_ name: String, suffix: String, _ value: String) {
        let count: Int = name.utf8.count + suffix.utf8.count + value.utf8.count + 3
        unsafe addLine(upTo: count) { line in
            var end: Int = unsafe Self.copy(name, to: line, at: 0)
            if !suffix.isEmpty { end = unsafe Self.copy(suffix, to: line, at: end) }
            unsafe line[end] = UInt8(ascii: ":")
            return unsafe Self.copy(value, to: line, at: end + 1)
        }
    }

    private mutating func add(_ name: String, isNegative: Bool, magnitude: UInt64) {
        unsafe addLine(upTo: name.utf8.count + 24) { line in
            var start: Int = unsafe Self.copy(name, to: line, at: 0) + 1
            unsafe line[start - 1] = UInt8(ascii: ":")
            if isNegative {
                unsafe line[start] = UInt8(ascii: "-")
                start += 1
            }
            var (end, rest): (Int, UInt64) = (start, magnitude)
            repeat {
                unsafe line[end] = UInt8(ascii: "0") + UInt8(rest % 10)
                end += 1
                rest /= 10
            } while rest > 0
            var digits: UnsafeMutableRawBufferPointer = unsafe .init(rebasing: line[start..<end])
            unsafe digits.reverse()
            return end
        }
    }

    /// Grows the array once for a whole line, because that takes longer than copying its text.
    /// - Parameter write: Writes the line without its last two bytes, and returns that length.
    @inline(__always)
    private mutating func addLine(upTo count: Int, _ write: (UnsafeMutableRawBufferPointer) -> Int)
    {
        unsafe writer.write(upTo: count) { line in
            let end: Int = unsafe write(line)
            unsafe line[end] = UInt8(ascii: "\r")
            unsafe line[end + 1] = UInt8(ascii: "\n")
            return end + 2
        }
    }

    /// Returns the offset after the text.
    @inline(__always)
    private static func copy(_ text: String, to line: UnsafeMutableRawBufferPointer, at start: Int)
        -> Int
    {
        var text: String = text
        return text.withUTF8 {
            unsafe UnsafeMutableRawBufferPointer(rebasing: line[start...]).copyMemory(
                from: UnsafeRawBufferPointer($0))
            return start + $0.count
        }
    }
}
