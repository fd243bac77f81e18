// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Converts between Swift values and stored bytes. `String` and `[UInt8]` are stored as they are,
/// and all other values as JSON. A number in JSON is also a number to `INCR`.
enum ValueCoding {
    /// How deep arrays and objects may nest.
    static let maximumDepth = 64

    static func encode(_ value: any Encodable) throws -> [UInt8] {
        if type(of: value) == String.self, let text = value as? String { return Array(text.utf8) }
        // A cast alone would accept an empty array of any type.
        if type(of: value) == [UInt8].self, let bytes = value as? [UInt8] { return bytes }
        if let optional = value as? any OptionalValue { return try OptionalCoding.encode(optional) }
        return try json(of: value)
    }

    static func json(of value: any Encodable) throws -> [UInt8] {
        var bytes: [UInt8] = []
        try JSONValueEncoder.json(of: value, at: []).append(to: &bytes)
        return bytes
    }

    /// Decodes a value that may be absent. A `String?` that was nil counts as an absent `String`.
    static func decodeIfPresent<T: Decodable>(_ type: T.Type, from bytes: [UInt8]?) throws -> T? {
        guard let bytes, type != String.self || bytes != OptionalCoding.nilText else { return nil }
        return try decode(type, from: bytes)
    }

    static func decode<T: Decodable>(_ type: T.Type, fromJSON bytes: [UInt8]) throws -> T {
        let json = try JSON(text: bytes, maximumDepth: maximumDepth, integersOnly: false)
        return try JSONValueDecoder(json: json, codingPath: []).decode(type)
    }

    static func decode<T: Decodable>(_ type: T.Type, from bytes: [UInt8]) throws -> T {
        if type == [UInt8].self, let value = bytes as? T { return value }
        do {
            if type == String.self, let text = try OptionalCoding.text(from: bytes) as? T {
                return text
            }
            if let optional = type as? any OptionalValue.Type,
                let decoded = try OptionalCoding.decode(optional, from: bytes),
                let value = decoded as? T
            {
                return value
            }
            return try decode(type, fromJSON: bytes)
        } catch {
            let start = String(decoding: bytes.prefix(200), as: UTF8.self)
            let shown = JSONEscaping.terminal.quoted(start) + (bytes.count > 200 ? "…" : "")
            throw CodingFailure("cannot decode \(shown) as \(type): \(error)")
        }
    }
}

/// Why a value or a reply cannot be converted.
struct CodingFailure: Error, CustomStringConvertible {
    let description: String

    init(_ message: String, at path: [any CodingKey] = []) {
        let names = path.map(\.stringValue).joined(separator: ".")
        description = path.isEmpty ? message : "\(message) at \(names)"
    }
}

/// The key of an array element, or of a superclass.
struct JSONPathKey: CodingKey {
    static let superclass = JSONPathKey(stringValue: "super")

    let stringValue: String
    var intValue: Int? { Int(stringValue) }

    init(stringValue: String) { self.stringValue = stringValue }
    init(intValue: Int) { stringValue = String(intValue) }
}
