// SPDX-License-Identifier: Apache-2.0

/// A number of any type. JSON has only one kind of number, so a property may change from one type to another.
enum CBORNumber {
    case integer(Int128)
    case real(Double)

    /// Reads the next item, or returns nil if it is not a number.
    init?(_ reader: ByteReader) {
        func read<Item: CBORItem>(_: Item.Type) -> Item? {
            var copy: ByteReader = reader
            return try? Item.readItem(from: &copy)
        }
        if let integer = read(Int128.self) {
            self = .integer(integer)
        } else if let real = read(Double.self) ?? read(UInt128.self).map({ Double($0) }) {
            self = .real(real)
        } else if let real = read(Float.self) {
            // Convert the `Float` through its decimal form, which keeps 0.1 from becoming 0.10000000149.
            self = .real(Double(real.description) ?? Double(real))
        } else {
            return nil
        }
    }
}

extension CBORItem {
    static func converting(_: CBORNumber) -> Self? { nil }
}

extension CBORItem where Self: FixedWidthInteger {
    static func converting(_ number: CBORNumber) -> Self? {
        switch number {
        case .integer(let value): Self(exactly: value)
        case .real(let value): Self(exactly: value)
        }
    }
}

extension CBORItem where Self: BinaryFloatingPoint {
    static func converting(_ number: CBORNumber) -> Self? {
        switch number {
        case .integer(let value): Self(value)
        case .real(let value): Self(value).isFinite == value.isFinite ? Self(value) : nil
        }
    }
}
