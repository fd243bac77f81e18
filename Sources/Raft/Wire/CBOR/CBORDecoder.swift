// SPDX-License-Identifier: Apache-2.0

extension ByteReader {
    /// Decodes a value that ``ByteWriter/encode(_:)`` wrote.
    /// - Throws: If the bytes are not a valid value of this type. The reader's position is then
    ///   unspecified.
    /// - Complexity: O(n).
    public mutating func decode<Value: Decodable>(
        _: Value.Type = Value.self
    ) throws(DecodingFailure) -> Value {
        let start: Int = position
        if Value.self == Int.self, let number = try? Int.readItem(from: &self) {
            return unsafe unsafeBitCast(number, to: Value.self)
        }
        if Value.self == String.self, let text = try? String.readItem(from: &self) {
            return unsafe unsafeBitCast(text, to: Value.self)
        }
        if Value.self == Double.self, let number = try? Double.readItem(from: &self) {
            return unsafe unsafeBitCast(number, to: Value.self)
        }
        seek(to: start)
        let source: CBORSource = CBORSource(self)
        let value: Value = try source.decodeAll(at: start)
        self = source.reader
        return value
    }
}

/// Decodes one value, either as a single item or as a container.
struct CBORDecoder: Decoder, SingleValueDecodingContainer {
    let source: CBORSource
    let offset: Int
    let level: Int

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy _: Key.Type) throws -> KeyedDecodingContainer<Key> {
        let map = try source.begin(.map, at: offset, in: level)
        return KeyedDecodingContainer(CBORMapDecoder(source: source, map: map))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        if let array = try source.array(ofBytesAt: offset) {
            return CBORArrayDecoder(array, try array.begin(.array, at: 0, in: 0))
        }
        return CBORArrayDecoder(source, try source.begin(.array, at: offset, in: level))
    }

    func singleValueContainer() -> any SingleValueDecodingContainer { self }

    func decode(_: Int128.Type) throws -> Int128 { try source.item(at: offset) }
    func decode(_: UInt128.Type) throws -> UInt128 { try source.item(at: offset) }

    func decodeNil() -> Bool { source.isNull(at: offset) }
    func decode<Item: Decodable & CBORItem>(_: Item.Type) throws -> Item {
        try source.item(at: offset)
    }
    func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
        try source.decode(type, at: offset, in: level)
    }
}

private struct CBORMapDecoder<Key: CodingKey>: KeyedDecodingContainerProtocol {
    let source: CBORSource
    let map: CBORContainer

    var codingPath: [any CodingKey] { [] }
    var allKeys: [Key] { (try? source.keys(of: map)) ?? [] }
    func contains(_ key: Key) -> Bool { (try? source.value(of: key, in: map)) != nil }

    private func value(of key: some CodingKey) throws -> CBORDecoder {
        guard let offset = try source.value(of: key, in: map) else {
            throw source.missing(key, in: map)
        }
        return CBORDecoder(source: source, offset: offset, level: map.level + 1)
    }

    func decode(_: Int128.Type, forKey key: Key) throws -> Int128 {
        try source.item(at: try value(of: key).offset)
    }

    func decode(_: UInt128.Type, forKey key: Key) throws -> UInt128 {
        try source.item(at: try value(of: key).offset)
    }

    func decodeNil(forKey key: Key) throws -> Bool { try value(of: key).decodeNil() }

    func decode<Item: Decodable & CBORItem>(_: Item.Type, forKey key: Key) throws -> Item {
        try source.item(at: try value(of: key).offset)
    }

    func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
        try value(of: key).decode(type)
    }

    func nestedContainer<Nested: CodingKey>(
        keyedBy type: Nested.Type, forKey key: Key
    ) throws -> KeyedDecodingContainer<Nested> {
        try value(of: key).container(keyedBy: type)
    }

    func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
        try value(of: key).unkeyedContainer()
    }

    func superDecoder() throws -> any Decoder { try value(of: SuperKey()) }
    func superDecoder(forKey key: Key) throws -> any Decoder { try value(of: key) }
}

private struct CBORArrayDecoder: UnkeyedDecodingContainer {
    let source: CBORSource
    let array: CBORContainer
    private var offset: Int
    private(set) var currentIndex = 0

    init(_ source: CBORSource, _ array: CBORContainer) {
        self.source = source
        self.array = array
        offset = array.start
    }

    var codingPath: [any CodingKey] { [] }
    var count: Int? { array.count }
    var isAtEnd: Bool { currentIndex == array.count }

    /// Returns a decoder for the next element without advancing. The caller advances only after decoding has succeeded.
    private func next() throws -> CBORDecoder {
        guard !isAtEnd else {
            throw source.error(DecodingFailure("more than \(array.count) elements", at: offset)) {
                .valueNotFound(Any.self, $0)
            }
        }
        return CBORDecoder(source: source, offset: offset, level: array.level + 1)
    }

    private mutating func take() throws(DecodingFailure) {
        offset = try source.end(ofItemAt: offset)
        currentIndex += 1
    }

    mutating func decodeNil() throws -> Bool {
        guard try next().decodeNil() else { return false }
        try take()
        return true
    }

    mutating func decode(_: Int128.Type) throws -> Int128 { try item() }
    mutating func decode(_: UInt128.Type) throws -> UInt128 { try item() }
    mutating func decode<Item: Decodable & CBORItem>(_: Item.Type) throws -> Item { try item() }

    private mutating func item<Item: CBORItem>() throws -> Item {
        let item: Item = try source.item(at: try next().offset)
        offset = source.reader.position
        currentIndex += 1
        return item
    }

    mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
        let value = try next().decode(type)
        try take()
        return value
    }

    mutating func nestedContainer<Key: CodingKey>(
        keyedBy type: Key.Type
    ) throws -> KeyedDecodingContainer<Key> {
        let container = try next().container(keyedBy: type)
        try take()
        return container
    }

    mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
        let container = try next().unkeyedContainer()
        try take()
        return container
    }

    mutating func superDecoder() throws -> any Decoder {
        let decoder = try next()
        try take()
        return decoder
    }
}
