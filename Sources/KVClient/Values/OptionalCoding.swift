// SPDX-License-Identifier: Apache-2.0

/// Stores optionals. One that has a value is stored like that value, and nil as `null`, unless that would be ambiguous.
///
/// A nil string, nil bytes and a nil inside `n` other optionals are stored as the byte `FF`, `nil` and `n` in decimal.
/// Neither UTF-8 nor JSON contains the byte `FF`.
enum OptionalCoding {
    private static let null: [UInt8] = Array("null".utf8)
    private static let marker: [UInt8] = [0xFF] + "nil".utf8

    /// The bytes of a `String?` that is nil.
    static let nilText: [UInt8] = nilMarker(depth: 0)

    static func encode(_ optional: any OptionalValue) throws -> [UInt8] {
        let isRaw: Bool = isRaw(type(of: optional))
        switch optional.content {
        case .missing(let depth): return isRaw || depth > 0 ? nilMarker(depth: depth) : null
        case .value(let value):
            guard let value = value as? any Encodable else {
                throw CodingFailure("\(type(of: value)) is not Encodable")
            }
            return try isRaw ? ValueCoding.encode(value) : ValueCoding.json(of: value)
        }
    }

    /// - Returns: nil if the bytes are to be decoded as JSON.
    static func decode(_ type: any OptionalValue.Type, from bytes: [UInt8]) throws -> (
        any OptionalValue
    )? {
        if bytes == null, !isRaw(type) { return type.make(.missing(depth: 0)) }
        if let depth = (0..<type.levels).first(where: { bytes == nilMarker(depth: $0) }) {
            return type.make(.missing(depth: depth))
        }
        guard isRaw(type) else { return nil }
        if type.innermost == String.self { return type.make(.value(try text(from: bytes))) }
        return type.make(.value(bytes))
    }

    /// Reads what was stored as a `String` or as an optional one.
    static func text(from bytes: [UInt8]) throws -> String {
        if let text = String(validating: bytes, as: UTF8.self) { return text }
        throw CodingFailure(
            bytes == nilText ? "it is nil; read it as String?" : "invalid UTF-8; read it as [UInt8]"
        )
    }

    /// Bytes inside several optionals are a JSON array, as in release 0.2.0.
    private static func isRaw(_ type: any OptionalValue.Type) -> Bool {
        type.innermost == String.self || type == [UInt8]?.self
    }

    private static func nilMarker(depth: Int) -> [UInt8] { marker + String(depth).utf8 }
}
