// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Encodes a value as JSON. Names are sorted, so equal values give equal bytes.
final class JSONValueEncoder: Encoder, SingleValueEncodingContainer {
    let codingPath: [any CodingKey]
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    // What has been encoded so far. A value uses one of the three.
    private var single: JSON?
    private var elements: [JSONValueEncoder]?
    private var members: [String: JSONValueEncoder] = [:]

    private init(at path: [any CodingKey]) { codingPath = path }

    static func json(of value: any Encodable, at path: [any CodingKey]) throws -> JSON {
        guard path.count <= ValueCoding.maximumDepth else { throw tooDeep }
        let type = type(of: value)
        if type == String.self { return .string(value as? String) }
        if type == Bool.self { return .bool(value as? Bool) }
        if type == Double.self || type == Float.self {
            let text = "\(value)"
            guard Double(text)?.isFinite == true else {
                throw CodingFailure("JSON has no number \(text)", at: path)
            }
            // `INCR` and other languages' integer types accept 3, but not 3.0.
            return .verbatim(text.hasSuffix(".0") ? String(text.dropLast(2)) : text)
        }
        if let integer = value as? any FixedWidthInteger { return .verbatim(integer.description) }
        if let optional = value as? any OptionalValue, case .missing(depth: 1...) = optional.content
        {
            throw CodingFailure(
                "JSON cannot tell the inner nil of \(type) from the outer one", at: path)
        }
        let encoder = JSONValueEncoder(at: path)
        try value.encode(to: encoder)
        return try encoder.json()
    }

    private static var tooDeep: CodingFailure {
        CodingFailure("nesting deeper than \(ValueCoding.maximumDepth) levels")
    }

    private func json() throws -> JSON {
        if let single { return single }
        // The decoder also counts a container that is empty.
        guard codingPath.count < ValueCoding.maximumDepth else { throw Self.tooDeep }
        if let elements { return .array(try elements.map { try $0.json() }) }
        return .object(try members.sorted { $0.key < $1.key }.map { ($0.key, try $0.value.json()) })
    }

    func container<Key: CodingKey>(keyedBy: Key.Type) -> KeyedEncodingContainer<Key> {
        KeyedEncodingContainer(Keyed(owner: self))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        elements = elements ?? []
        return Unkeyed(owner: self)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { self }

    func encodeNil() { single = .null }

    func encode<T: Encodable>(_ value: T) throws {
        single = try Self.json(of: value, at: codingPath)
    }

    private func member(_ key: any CodingKey) -> JSONValueEncoder {
        let member = members[key.stringValue] ?? JSONValueEncoder(at: codingPath + [key])
        members[key.stringValue] = member
        return member
    }

    private func nextElement() -> JSONValueEncoder {
        let index = JSONPathKey(intValue: elements?.count ?? 0)
        let element = JSONValueEncoder(at: codingPath + [index])
        elements?.append(element)
        return element
    }

    private struct Keyed<Key: CodingKey>: KeyedEncodingContainerProtocol {
        let owner: JSONValueEncoder
        var codingPath: [any CodingKey] { owner.codingPath }

        func encodeNil(forKey key: Key) { owner.member(key).encodeNil() }

        func encode<T: Encodable>(_ value: T, forKey key: Key) throws {
            try owner.member(key).encode(value)
        }

        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type, forKey key: Key)
            -> KeyedEncodingContainer<Nested>
        {
            owner.member(key).container(keyedBy: type)
        }

        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
            owner.member(key).unkeyedContainer()
        }

        func superEncoder() -> any Encoder { owner.member(JSONPathKey.superclass) }
        func superEncoder(forKey key: Key) -> any Encoder { owner.member(key) }
    }

    private struct Unkeyed: UnkeyedEncodingContainer {
        let owner: JSONValueEncoder
        var codingPath: [any CodingKey] { owner.codingPath }
        var count: Int { owner.elements?.count ?? 0 }

        func encodeNil() { owner.nextElement().encodeNil() }
        func encode<T: Encodable>(_ value: T) throws { try owner.nextElement().encode(value) }

        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type)
            -> KeyedEncodingContainer<Nested>
        {
            owner.nextElement().container(keyedBy: type)
        }

        func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer {
            owner.nextElement().unkeyedContainer()
        }

        func superEncoder() -> any Encoder { owner.nextElement() }
    }
}
