// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftJSON

// Conversions of replies. Each throws if the reply has another shape.
extension Value {
    private func mismatch(_ expected: String) -> CodingFailure {
        CodingFailure("expected \(expected), got \((text ?? "\(self)").prefix(200))")
    }

    func asInt() throws -> Int {
        guard let integer else { throw mismatch("an integer") }
        return Int(integer)
    }

    func asDouble() throws -> Double {
        guard let number = text.flatMap({ Double($0) }) else { throw mismatch("a number") }
        return number
    }

    /// Bytes that are not UTF-8 become U+FFFD.
    func asText() throws -> String {
        guard let text else { throw mismatch("a string") }
        return text
    }

    func asBytes() throws -> [UInt8] {
        if case .bulk(let bytes) = self { bytes } else { Array(try asText().utf8) }
    }

    func asValue<T: Decodable>(_ type: T.Type) throws -> T {
        try ValueCoding.decode(type, from: asBytes())
    }

    func asValueIfPresent<T: Decodable>(_ type: T.Type) throws -> T? {
        try ValueCoding.decodeIfPresent(type, from: nonNull?.asBytes())
    }

    var nonNull: Value? { self == .null ? nil : self }

    /// The elements of an array. Null counts as an empty array.
    func asArray(minimumCount: Int = 0) throws -> [Value] {
        guard let elements = self == .null ? [] : elements, elements.count >= minimumCount else {
            throw mismatch("an array of \(minimumCount) or more elements")
        }
        return elements
    }

    /// The elements of an array, two at a time.
    func asPairs() throws -> [(Value, Value)] {
        let elements = try asArray()
        guard elements.count.isMultiple(of: 2) else { throw mismatch("pairs") }
        return stride(from: 0, to: elements.count, by: 2).map { (elements[$0], elements[$0 + 1]) }
    }

    func asTimeToLive() throws -> TimeToLive {
        switch try asInt() {
        case -2: .absent
        case -1: .forever
        case let milliseconds: .left(.milliseconds(milliseconds))
        }
    }

    /// The result of a script. An array is decoded as a JSON array with the same elements.
    func asScriptResult<T: Decodable>(_ type: T.Type) throws -> T? {
        if self == .null { return nil }
        if type == Bool.self, let integer { return (integer != 0) as? T }
        guard elements != nil else { return try asValueIfPresent(type) }
        return try JSONValueDecoder(json: asJSON(), codingPath: []).decode(type)
    }

    private func asJSON() throws -> JSON {
        if self == .null { return .null }
        if let integer { return .integer(integer) }
        if let elements { return .array(try elements.map { try $0.asJSON() }) }
        if let error = errorReply { throw CodingFailure(error.text) }
        return .string(try asValue(String.self))
    }
}
