// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Decodes a value from parsed JSON.
struct JSONValueDecoder: Decoder, SingleValueDecodingContainer {
    let json: JSON
    let codingPath: [any CodingKey]
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy: Key.Type) throws -> KeyedDecodingContainer<Key> {
        guard case .object(let members) = json.content else { throw mismatch([String: Any].self) }
        let byName = Dictionary(members.map { ($0.name, $0.value) }) { $1 }
        return KeyedDecodingContainer(Keyed(members: byName, codingPath: codingPath))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        guard case .array(let elements) = json.content else { throw mismatch([Any].self) }
        return Unkeyed(elements: elements, codingPath: codingPath)
    }

    func singleValueContainer() -> any SingleValueDecodingContainer { self }

    func decodeNil() -> Bool { json == .null }

    func decode<T: Decodable>(_ type: T.Type) throws -> T {
        var value: Any?
        if type == String.self {
            if case .string(let text) = json.content { value = text }
        } else if type == Bool.self {
            if case .bool(let flag) = json.content { value = flag }
        } else if type == Double.self {
            value = Double(json.text()).flatMap { $0.isFinite ? $0 : nil }
        } else if type == Float.self {
            value = Float(json.text()).flatMap { $0.isFinite ? $0 : nil }
        } else if let integer = type as? any FixedWidthInteger.Type {
            value = Self.integer(integer, json.text())
        } else {
            return try T(from: self)
        }
        guard let decoded = value as? T else { throw mismatch(type) }
        return decoded
    }

    /// Also accepts `3.0` and `1e3`, as long as no digits can have been rounded away.
    private static func integer<T: FixedWidthInteger>(_: T.Type, _ text: String) -> Any? {
        if let exact = T(text) { return exact }
        guard let number = Double(text), abs(number) < 0x1p53, let whole = T(exactly: number) else {
            return nil
        }
        return whole
    }

    private func mismatch(_ type: Any.Type) -> DecodingError {
        let message = "expected \(type), got \(json.text().prefix(40))"
        return .typeMismatch(type, .init(codingPath: codingPath, debugDescription: message))
    }

    private struct Keyed<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let members: [String: JSON]
        let codingPath: [any CodingKey]
        var allKeys: [Key] { members.keys.compactMap { Key(stringValue: $0) } }

        private func member(_ key: any CodingKey) throws -> JSONValueDecoder {
            guard let json = members[key.stringValue] else {
                let message = "missing field \"\(key.stringValue)\""
                throw DecodingError.keyNotFound(
                    key, .init(codingPath: codingPath, debugDescription: message))
            }
            return JSONValueDecoder(json: json, codingPath: codingPath + [key])
        }

        func contains(_ key: Key) -> Bool { members[key.stringValue] != nil }
        func decodeNil(forKey key: Key) throws -> Bool { try member(key).decodeNil() }

        func decode<T: Decodable>(_ type: T.Type, forKey key: Key) throws -> T {
            try member(key).decode(type)
        }

        /// For a property of type `T??`, a missing name is the outer nil, and `null` is the inner one.
        func decodeIfPresent<T: Decodable>(_ type: T.Type, forKey key: Key) throws -> T? {
            guard contains(key), try !decodeNil(forKey: key) || type is any OptionalValue.Type
            else { return nil }
            return try decode(type, forKey: key)
        }

        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type, forKey key: Key) throws
            -> KeyedDecodingContainer<Nested>
        {
            try member(key).container(keyedBy: type)
        }

        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
            try member(key).unkeyedContainer()
        }

        func superDecoder() throws -> any Decoder { try member(JSONPathKey.superclass) }
        func superDecoder(forKey key: Key) throws -> any Decoder { try member(key) }
    }

    private struct Unkeyed: UnkeyedDecodingContainer {
        let elements: [JSON]
        let codingPath: [any CodingKey]
        var currentIndex = 0
        var count: Int? { elements.count }
        var isAtEnd: Bool { currentIndex == elements.count }

        /// Moves to the next element only if `read` succeeds, so that a caller can try another type.
        private mutating func next<T>(_ read: (JSONValueDecoder) throws -> T) throws -> T {
            let path = codingPath + [JSONPathKey(intValue: currentIndex)]
            guard !isAtEnd else {
                throw DecodingError.valueNotFound(
                    T.self, .init(codingPath: path, debugDescription: "the array is too short"))
            }
            let value = try read(JSONValueDecoder(json: elements[currentIndex], codingPath: path))
            currentIndex += 1
            return value
        }

        mutating func decodeNil() throws -> Bool {
            let isNull = try next { $0.decodeNil() }
            if !isNull { currentIndex -= 1 }
            return isNull
        }

        mutating func decode<T: Decodable>(_ type: T.Type) throws -> T {
            try next { try $0.decode(type) }
        }

        mutating func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type) throws
            -> KeyedDecodingContainer<Nested>
        {
            try next { try $0.container(keyedBy: type) }
        }

        mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
            try next { try $0.unkeyedContainer() }
        }

        mutating func superDecoder() throws -> any Decoder { try next { $0 } }
    }
}
