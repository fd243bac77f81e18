// SPDX-License-Identifier: Apache-2.0

/// Collects the text of `INFO` or of one of its sections, or that of `CLUSTER INFO`.
///
/// Some tools, such as collectd, take the first place where a name occurs. So a field comes before those whose names
/// contain its name.
struct InfoLines {
    typealias Fields = [(name: String, value: String)]

    private(set) var bytes: [UInt8] = []

    init(_ fields: Fields = []) {
        bytes.reserveCapacity(960)
        add(fields)
    }

    var text: String { String(decoding: bytes, as: UTF8.self) }

    mutating func add(_ name: String, _ value: String) { add(name, suffix: "", value) }

    @inline(__always)
    mutating func add(_ name: String, _ value: some BinaryInteger) {
        append(name)
        append(value < 0 ? ":-" : ":")
        append(digitsOf: UInt64(truncatingIfNeeded: value.magnitude))
        endLine()
    }

    mutating func add(_ name: String, flag: Bool) { add(name, flag ? "1" : "0") }

    mutating func add(_ fields: Fields) { for (name, value) in fields { add(name, value) } }

    mutating func addSection(_ title: String, _ lines: InfoLines) {
        append(bytes.isEmpty ? "# " : "\r\n# ")
        append(title)
        endLine()
        bytes += lines.bytes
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
        append(name)
        if !suffix.isEmpty { append(suffix) }
        bytes.append(UInt8(ascii: ":"))
        append(value)
        endLine()
    }

    private mutating func append(_ text: String) {
        var text: String = text
        text.withUTF8 { unsafe bytes.append(contentsOf: $0) }
    }

    private mutating func append(digitsOf number: UInt64) {
        if number >= 10 { append(digitsOf: number / 10) }
        bytes.append(UInt8(ascii: "0") + UInt8(number % 10))
    }

    private mutating func endLine() {
        bytes.append(UInt8(ascii: "\r"))
        bytes.append(UInt8(ascii: "\n"))
    }
}
