// SPDX-License-Identifier: Apache-2.0

extension ByteReader {
    /// Decodes a value that ``ByteWriter/encode(_:)`` wrote.
    /// - Throws: If the bytes are not a valid value of this type. The reader's position is then
    ///   unspecified.
    /// - Complexity: O(n) times the nesting depth of containers, which is limited to 512.
    public mutating func decode<Value: Decodable>(
        _: Value.Type = Value.self
    ) throws(DecodingFailure) -> Value {
        if let scalar = try readScalar(Value.self) { return scalar }
        let source = CBORSource(self)
        do {
            let value = try source.decode(Value.self, at: position, in: 0)
            try skipItems()
            return value
        } catch let failure as DecodingFailure {
            throw failure
        } catch {
            throw DecodingFailure(
                "a \(Value.self): \(Self.words(of: error))", at: source.reader.position)
        }
    }

    /// What a type says that could not make a value of what is there.
    private static func words(of error: any Error) -> String {
        switch error as? DecodingError {
        case .typeMismatch(_, let context), .valueNotFound(_, let context),
            .keyNotFound(_, let context), .dataCorrupted(let context):
            context.debugDescription
        case nil: "\(error)"
        @unknown default: "\(error)"
        }
    }
}

/// An array or a map that is being read.
struct CBORContainer {
    /// Where the first thing in it is.
    let start: Int
    let count: Int
    /// How many containers it is in.
    let level: Int
}

/// The bytes that values are read from, and how far maps were.
final class CBORSource {
    /// The entry of a map that was found last.
    private struct Place {
        var map = -1
        var entry = 0
        var key = 0
    }

    var reader: ByteReader
    /// Of the map that is being read, by how many it is in.
    private var places: [Place] = []

    init(_ reader: ByteReader) { self.reader = reader }

    func decode<Value: Decodable>(
        _: Value.Type, at offset: Int, in level: Int
    ) throws -> Value {
        reader.seek(to: offset)
        if Value.self == [UInt8].self {
            let count = try reader.readCount(.bytes, "bytes")
            if let bytes = try reader.read(count: count) as? Value { return bytes }
        }
        return try Value(from: CBORDecoder(source: self, offset: offset, level: level))
    }

    func item<Item: CBORItem>(at offset: Int) throws(DecodingFailure) -> Item {
        reader.seek(to: offset)
        return try Item.readItem(from: &reader)
    }

    /// The place behind an item and all that is in it.
    func end(ofItemAt offset: Int) throws(DecodingFailure) -> Int {
        reader.seek(to: offset)
        try reader.skipItems()
        return reader.position
    }

    func isNull(at offset: Int) -> Bool {
        guard offset < reader.end else { return false }
        return unsafe reader.withBytes(in: offset..<offset + 1) { unsafe $0[0] == CBOR.null }
    }

    func begin(
        _ major: CBOR.Major, at offset: Int, in level: Int
    ) throws(DecodingFailure) -> CBORContainer {
        guard level < CBOR.deepest else {
            throw DecodingFailure(
                "at most \(CBOR.deepest) levels of nested arrays and maps", at: offset)
        }
        reader.seek(to: offset)
        let count = try reader.readCount(major, major == .map ? "a map" : "an array")
        if places.count <= level { places.append(Place()) }
        return CBORContainer(start: reader.position, count: count, level: level)
    }

    /// Where the value of a key is; nil if there is none.
    ///
    /// Looks first where the last key was found, and behind that: who reads asks in the order of who has written.
    func value(of key: some CodingKey, in map: CBORContainer) throws(DecodingFailure) -> Int? {
        var place = places[map.level]
        if place.map != map.start { place = Place(map: map.start, entry: 0, key: map.start) }
        for _ in 0..<map.count {
            reader.seek(to: place.key)
            let isWanted = try readKey(key)
            let value = reader.position
            if isWanted {
                places[map.level] = place
                return value
            }
            place.entry += 1
            if place.entry == map.count {
                (place.entry, place.key) = (0, map.start)
            } else {
                place.key = try end(ofItemAt: value)
            }
        }
        return nil
    }

    /// Takes a key, and says whether it is this one.
    private func readKey(_ key: some CodingKey) throws(DecodingFailure) -> Bool {
        let offset = reader.position
        let head = try reader.readHead()
        guard head.major == .text else {
            return key.number == (try item(at: offset) as Int)
        }
        guard head.argument <= UInt64(reader.remaining) else {
            throw DecodingFailure("a key", at: offset)
        }
        let range = try reader.skip(Int(head.argument))
        let name = key.stringValue.utf8
        guard name.count == range.count else { return false }
        return unsafe reader.withBytes(in: range) { unsafe name.elementsEqual($0) }
    }

    /// All keys of a map that are some of `Key`.
    func keys<Key: CodingKey>(of map: CBORContainer) throws(DecodingFailure) -> [Key] {
        var keys: [Key] = []
        var offset = map.start
        for _ in 0..<map.count {
            reader.seek(to: offset)
            let isText = try reader.readHead().major == .text
            let key =
                isText
                ? Key(stringValue: try item(at: offset)) : Key(intValue: try item(at: offset))
            if let key { keys.append(key) }
            offset = try end(ofItemAt: reader.position)
        }
        return keys
    }
}

/// Reads one value: as one item, or as a container.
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
        CBORArrayDecoder(source, try source.begin(.array, at: offset, in: level))
    }

    func singleValueContainer() -> any SingleValueDecodingContainer { self }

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
            throw DecodingFailure("something called \(key.stringValue)", at: map.start)
        }
        return CBORDecoder(source: source, offset: offset, level: map.level + 1)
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

    /// What comes next, which is not taken before it was read.
    private func next() throws(DecodingFailure) -> CBORDecoder {
        guard !isAtEnd else {
            throw DecodingFailure("more than \(array.count) elements", at: offset)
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

    mutating func decode<Item: Decodable & CBORItem>(_: Item.Type) throws -> Item {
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
