// SPDX-License-Identifier: Apache-2.0

/// Collects the fields of one section of `INFO`, or of `CLUSTER INFO`.
///
/// Some tools, such as collectd, take the first place where a name occurs. So a field comes before those whose names
/// contain its name.
struct InfoLines {
    typealias Fields = [(name: String, value: String)]

    private(set) var fields: Fields = []

    mutating func add(_ name: String, _ value: String) { fields.append((name, value)) }

    mutating func add(_ name: String, _ value: some BinaryInteger) { add(name, String(value)) }

    mutating func add(_ name: String, flag: Bool) { add(name, flag ? "1" : "0") }

    mutating func add(_ others: Fields) { fields += others }

    /// Adds a size, and the same in readable form.
    mutating func add(_ name: String, bytes: Int) {
        add(name, bytes)
        add(name + "_human", MemoryReport.text(of: bytes))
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

    static func text(of fields: Fields) -> String {
        var text: String = ""
        for (name, value) in fields {
            text += name
            text += ":"
            text += value
            text += "\r\n"
        }
        return text
    }
}
