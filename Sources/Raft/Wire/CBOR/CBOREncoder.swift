// SPDX-License-Identifier: Apache-2.0

extension EncodingFailure {
    fileprivate static let outOfTurn: EncodingFailure = EncodingFailure(
        "encode(to:) writes to a container after it has begun the next one")
    fileprivate static let malformed: EncodingFailure = EncodingFailure(
        "encode(to:) ignores an error, or writes two values in the place of one")
}

extension ByteWriter {
    /// Encodes a `Codable` value for ``ByteReader/decode(_:)``. Equal values produce equal bytes.
    ///
    /// The format is CBOR (RFC 8949) and includes the names of properties and cases. A type can
    /// therefore evolve and still read old data under the same rules as with JSON.
    ///
    /// If the value's `encode(to:)` throws, or containers are nested more than 512 deep, this method
    /// writes nothing and sets ``encodingFailure``. The library checks that property of the writers
    /// that it passes to you. If you create a writer, check it yourself.
    /// - Complexity: O(n) times the nesting depth, and O(n log n) for the elements of a `Dictionary` or `Set`.
    public mutating func encode(_ value: some Encodable) { encode(value, deepest: CBOR.deepest) }

    /// Encodes a command or an argument.
    /// It may be nested only half as deep as other values, because a state or an output may wrap it.
    package mutating func encodeRequest(_ value: some Encodable) {
        encode(value, deepest: CBOR.deepest / 2)
    }

    private mutating func encode(_ value: some Encodable, deepest: Int) {
        if writeScalar(value) { return }
        let sink = CBORSink(start: bytes.count, deepest: deepest)
        swap(&sink.writer, &self)
        sink.encodeAll(value)
        swap(&sink.writer, &self)
    }
}

/// Holds the output of an encoder, and tracks the arrays and maps that are still open.
final class CBORSink {
    private struct Container {
        /// The offset in the output of the array's or map's CBOR head, into which the element count is written at the
        /// end.
        let start: Int
        let major: CBOR.Major
        var count = 0
    }

    var writer = ByteWriter()
    private let start: Int
    private let deepest: Int
    /// The open containers, from the outermost to the innermost.
    private var open: [Container] = []
    private var trouble: EncodingFailure?
    /// The number of nested `encode(to:)` calls in progress, which is limited to prevent a stack overflow.
    private var calls: Int = 0
    /// Caches for each encoded type how many CBOR items make up one element: 1 for a set, 2 for a dictionary, and nil
    /// for other types, which need no sorting. Finding that out needs a slow dynamic cast.
    private var strides: [(type: Any.Type, stride: Int?)] = []

    init(start: Int, deepest: Int) {
        self.start = start
        self.deepest = deepest
        open.reserveCapacity(4)
    }

    /// Encodes a top-level value. If that fails, it writes nothing and sets the writer's failure.
    func encodeAll(_ value: some Encodable) {
        do {
            try encode(value, in: 0)
            guard holdsOneItem else { throw EncodingFailure.malformed }
        } catch {
            writer.bytes.removeSubrange(start...)
            writer.failure = writer.failure ?? trouble ?? EncodingFailure("\(error)")
        }
    }

    private var holdsOneItem: Bool {
        var reader: ByteReader = ByteReader(writer.bytes, in: start..<writer.bytes.count)
        return (try? reader.skipItems()) != nil && reader.remaining == 0
    }

    /// Encodes a value as CBOR, and sorts its elements if it is a set or a dictionary.
    /// - Parameter level: The number of containers that enclose the value.
    func encode<Value: Encodable>(_ value: Value, in level: Int) throws {
        calls += 1
        defer { calls -= 1 }
        if calls > CBOR.maximumCalls {
            trouble = EncodingFailure(
                "values are nested more than \(CBOR.maximumCalls) levels deep")
        }
        if let trouble { throw trouble }
        if writer.writeScalar(value) || level < deepest && writer.writeScalars(value) { return }
        if Value.self == [UInt8].self, let bytes = value as? [UInt8] {
            writer.writeHead(.bytes, UInt64(bytes.count))
            writer.bytes.append(contentsOf: bytes)
            return
        }
        let start = writer.bytes.count
        let stride: Int? = Self.mayBeCollection(Value.self) ? stride(of: Value.self) : nil
        if try stride != 2 || !writeDictionary(value, in: level) {
            try value.encode(to: CBOREncoder(sink: self, level: level, start: start))
        }
        if let trouble { throw trouble }
        close(to: level)
        if writer.bytes.count == start { writer.writeHead(.map, 0) }
        if let stride, CBOR.hasSeveralEntries(writer.bytes[start]) {
            try writer.sortEntries(at: start, stride)
        }
    }

    /// Whether a type may be a dictionary or a set, which have the size of one pointer.
    /// This avoids a slow cast for most types.
    private static func mayBeCollection<Value>(_: Value.Type) -> Bool {
        MemoryLayout<Value>.size == MemoryLayout<Set<Int>>.size
    }

    /// The number of items that encode one element of a dictionary (2) or a set (1); nil for a type
    /// that needs no sorting.
    private func stride(of type: Any.Type) -> Int? {
        if let known = strides.first(where: { $0.type == type }) { return known.stride }
        let stride: Int? = (type as? any Unordered.Type)?.stride
        strides.append((type, stride))
        return stride
    }

    @inline(never)
    private func writeDictionary(_ value: some Encodable, in level: Int) throws -> Bool {
        try (value as? any CBOREncodableMap)?.write(to: self, in: level) ?? false
    }

    /// Opens an array or a map. It does nothing if the same container is already open at this offset and level.
    func begin(_ major: CBOR.Major, at start: Int, in level: Int) {
        if open.count > level, open[level].start == start, open[level].major == major { return }
        close(to: level)
        if open.count != level || writer.bytes.count != start { trouble = trouble ?? .outOfTurn }
        if level >= deepest {
            trouble = EncodingFailure("arrays and maps are nested more than \(deepest) levels deep")
        }
        open.append(Container(start: start, major: major))
        writer.writeHead(major, 0)
    }

    /// Counts one more element in an open array or map, and closes the containers that are nested in it.
    func grow(at start: Int, in level: Int) {
        guard open.count > level, open[level].start == start else {
            trouble = trouble ?? .outOfTurn
            return
        }
        close(to: level + 1)
        open[level].count += 1
    }

    /// Closes the open arrays and maps at nesting depth `level` and deeper, and writes each one's element count into
    /// its CBOR head.
    private func close(to level: Int) {
        while open.count > level {
            let container = open.removeLast()
            guard container.count > 0 else { continue }
            var head = ByteWriter()
            if container.count < 24 {
                writer.bytes[container.start] |= UInt8(container.count)
            } else {
                head.writeHead(container.major, UInt64(container.count))
                writer.bytes.replaceSubrange(container.start...container.start, with: head.bytes)
            }
        }
    }

}

/// A set or a dictionary. Its iteration order differs between processes, so its encoded elements must be sorted for
/// equal values to have equal bytes.
private protocol Unordered {
    /// The number of items in a CBOR array that encode one element: 1 for a set, and 2 for a dictionary's key and
    /// value.
    static var stride: Int { get }
}

extension Dictionary: Unordered {
    fileprivate static var stride: Int { 2 }
}

extension Set: Unordered {
    fileprivate static var stride: Int { 1 }
}

/// Encodes one value, either as a single item or as a container.
struct CBOREncoder: Encoder, SingleValueEncodingContainer {
    let sink: CBORSink
    let level: Int
    let start: Int

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy _: Key.Type) -> KeyedEncodingContainer<Key> {
        sink.begin(.map, at: start, in: level)
        return KeyedEncodingContainer(CBORMapEncoder(sink: sink, level: level, start: start))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        sink.begin(.array, at: start, in: level)
        return CBORArrayEncoder(sink: sink, level: level, start: start)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { self }

    func encode(_ value: Int128) { value.writeItem(to: &sink.writer) }
    func encode(_ value: UInt128) { value.writeItem(to: &sink.writer) }

    func encodeNil() { sink.writer.bytes.append(CBOR.null) }
    func encode(_ value: some Encodable & CBORItem) { value.writeItem(to: &sink.writer) }
    func encode(_ value: some Encodable) throws { try sink.encode(value, in: level) }
}

private struct CBORMapEncoder<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let sink: CBORSink
    let level: Int
    let start: Int

    var codingPath: [any CodingKey] { [] }

    private func begin(_ key: some CodingKey) {
        sink.grow(at: start, in: level)
        if let number = key.number {
            number.writeItem(to: &sink.writer)
        } else {
            key.stringValue.writeItem(to: &sink.writer)
        }
    }

    /// The encoder of the value that comes next.
    private var next: CBOREncoder {
        CBOREncoder(sink: sink, level: level + 1, start: sink.writer.bytes.count)
    }

    func encode(_ value: Int128, forKey key: Key) {
        begin(key)
        next.encode(value)
    }

    func encode(_ value: UInt128, forKey key: Key) {
        begin(key)
        next.encode(value)
    }

    func encodeNil(forKey key: Key) {
        begin(key)
        next.encodeNil()
    }

    func encode(_ value: some Encodable & CBORItem, forKey key: Key) {
        begin(key)
        value.writeItem(to: &sink.writer)
    }

    func encode(_ value: some Encodable, forKey key: Key) throws {
        begin(key)
        try sink.encode(value, in: level + 1)
    }

    func nestedContainer<Nested: CodingKey>(
        keyedBy type: Nested.Type, forKey key: Key
    ) -> KeyedEncodingContainer<Nested> {
        begin(key)
        return next.container(keyedBy: type)
    }

    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
        begin(key)
        return next.unkeyedContainer()
    }

    func superEncoder() -> any Encoder {
        begin(SuperKey())
        return next.ofSuperclass()
    }

    func superEncoder(forKey key: Key) -> any Encoder {
        begin(key)
        return next.ofSuperclass()
    }
}

private struct CBORArrayEncoder: UnkeyedEncodingContainer {
    let sink: CBORSink
    let level: Int
    let start: Int
    private(set) var count = 0

    init(sink: CBORSink, level: Int, start: Int) {
        self.sink = sink
        self.level = level
        self.start = start
    }

    var codingPath: [any CodingKey] { [] }

    private mutating func next() -> CBOREncoder {
        count += 1
        sink.grow(at: start, in: level)
        return CBOREncoder(sink: sink, level: level + 1, start: sink.writer.bytes.count)
    }

    mutating func encode(_ value: Int128) { next().encode(value) }
    mutating func encode(_ value: UInt128) { next().encode(value) }

    mutating func encodeNil() { next().encodeNil() }
    mutating func encode(_ value: some Encodable & CBORItem) { next().encode(value) }
    mutating func encode(_ value: some Encodable) throws { try next().encode(value) }

    mutating func nestedContainer<Key: CodingKey>(
        keyedBy type: Key.Type
    ) -> KeyedEncodingContainer<Key> {
        next().container(keyedBy: type)
    }

    mutating func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer {
        next().unkeyedContainer()
    }

    mutating func superEncoder() -> any Encoder { next().ofSuperclass() }
}

extension CBOREncoder {
    /// Opens the map for a superclass's properties now, so that the value exists even if the superclass encodes
    /// nothing.
    fileprivate func ofSuperclass() -> CBOREncoder {
        sink.begin(.map, at: start, in: level)
        return self
    }
}

extension CodingKey {
    /// The integer to encode in place of the key's name; nil unless it converts back to the same name, unlike for
    /// "007".
    var number: Int? {
        guard let intValue else { return nil }
        return isNamed(by: intValue) ? intValue : nil
    }

    @inline(never)
    private func isNamed(by number: Int) -> Bool {
        Self(intValue: number)?.stringValue == stringValue
    }
}

/// The key under which a superclass's properties are stored.
struct SuperKey: CodingKey {
    var stringValue: String { "super" }
    var intValue: Int? { nil }

    init() {}
    init?(stringValue: String) { if stringValue != "super" { return nil } }
    init?(intValue: Int) { nil }
}
