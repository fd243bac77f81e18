// SPDX-License-Identifier: Apache-2.0

/// An array or a map that is being read.
struct CBORContainer {
    /// The offset in the input of the array's or map's first element.
    let start: Int
    let count: Int
    /// The number of containers that enclose this one.
    let level: Int
}

/// Holds the input of a decoder, and the position of the last key lookup in each open map.
final class CBORSource {
    /// Where the last key lookup ended: the offset of the map, the number of the entry, and the offset of its key.
    private struct Place {
        var map = -1
        var entry = 0
        var key = 0
    }

    var reader: ByteReader
    /// The last lookup position in the map that is being read at each nesting level.
    private var places: [Place] = []
    private var skipper: CBORSkipper = CBORSkipper()
    /// The offsets of the values by key, for each large map that is not read in order.
    private var indexes: [Int: [MapKey: Int]] = [:]
    /// Set while the innermost `init(from:)` is being retried with type conversions, after it has
    /// failed to decode strictly.
    private var repair: CBORRepair?
    /// Caches the errors of strict decoding, so that a retry with conversions need not find them
    /// again at each nesting level.
    ///
    /// It is nil until the first such retry.
    private var strictErrors: [CBORRepair.Read: any Error]?
    /// True while a value that failed to decode strictly is retried with type conversions. Keys and containers are then
    /// converted as a JSON decoder would, and errors are thrown as `DecodingError`s.
    var isLenient: Bool { repair != nil }
    /// The number of nested `init(from:)` calls in progress, which is limited to prevent a stack overflow.
    private var calls: Int = 0
    /// How many more elements the decoder may visit before it fails. Without this limit, a type whose `init(from:)`
    /// tries several alternatives could take exponential time.
    private var budget: Int
    /// The error for an exceeded limit on nesting or work, if any.
    /// It ends decoding even if the decoded type ignores errors.
    private var exceeded: DecodingFailure?

    private enum MapKey: Hashable {
        case number(Int)
        case text([UInt8])
    }

    /// A key lookup that passes this many entries of a map builds and uses a hash index of the map.
    private static let longestSearch: Int = 64

    init(_ reader: ByteReader) {
        self.reader = reader
        budget = 1 << 20 + 64 * reader.remaining
    }

    /// Decodes a whole value, and leaves the reader after it.
    ///
    /// Conversions apply only to items whose errors the types do not handle. So a type that tells `2` from `2.0` by trying
    /// both reads back what it wrote.
    func decodeAll<Value: Decodable>(at offset: Int) throws(DecodingFailure) -> Value {
        let end: Int = try end(ofItemAt: offset)
        var value: Value
        do {
            do { value = try decode(Value.self, at: offset, in: 0) } catch {
                strictErrors = [:]
                value = try repairAll(at: offset)
            }
        } catch {
            throw exceeded ?? failure(error, decoding: Value.self)
        }
        if let exceeded { throw exceeded }
        reader.seek(to: end)
        return value
    }

    @inline(never)
    private func repairAll<Value: Decodable>(at offset: Int) throws -> Value {
        try repaired(at: offset, in: 0).get()
    }

    /// Decodes the value at an offset.
    /// - Parameter isAttempt: True if this call is the retry of this value with type conversions. If it is false during
    ///   a retry, the value is a child of the one that is being retried.
    func decode<Value: Decodable>(
        _: Value.Type, at offset: Int, in level: Int, isAttempt: Bool = false
    ) throws -> Value {
        // This function recurses once per nesting level. To keep its stack frame small, other work is in separate
        // functions.
        if isLenient, !isAttempt { return try decodePart(Value.self, at: offset, in: level) }
        calls += 1
        defer { calls -= 1 }
        try checkLimits(at: offset)
        if strictErrors == nil, Self.isCommon(Value.self) {
            return try commonValue(at: offset, in: level)
        }
        do {
            if Value.self == [UInt8].self || strictErrors == nil && isAtLargeMap {
                return try collection(at: offset, in: level)
            }
            return try Value(from: CBORDecoder(source: self, offset: offset, level: level))
        } catch {
            if !isAttempt { remember(error, of: CBORRepair.Read(Value.self, at: offset)) }
            throw error
        }
    }

    /// Decodes a value, by a fast path if its type is a byte array or a large dictionary.
    ///
    /// It is not inlined, because a generic caller would look up the type metadata of this function's optionals on
    /// every entry.
    @inline(never)
    private func collection<Value: Decodable>(at offset: Int, in level: Int) throws -> Value {
        if Value.self == [UInt8].self, let value: Value = try byteArray(at: offset) { return value }
        if let map = try (Value.self as? any CBORDecodableMap.Type)?.read(
            from: self, at: offset, in: level), let value = map as? Value
        {
            return value
        }
        return try Value(from: CBORDecoder(source: self, offset: offset, level: level))
    }

    private func checkLimits(at offset: Int) throws {
        if calls > CBOR.maximumCalls {
            exceeded = DecodingFailure(
                "at most \(CBOR.maximumCalls) levels of nested values", at: offset)
        }
        if let exceeded { throw exceeded }
        reader.seek(to: offset)
    }

    private func byteArray<Value>(at offset: Int) throws -> Value? {
        if let bytes = try bytes(at: offset) { return bytes as? Value }
        guard isLenient else { throw DecodingFailure("bytes", at: offset) }
        return nil
    }

    private func remember(_ error: (any Error)?, of read: CBORRepair.Read) {
        strictErrors?[read] = error
    }

    /// Decodes an element or a property while its enclosing value is being retried with type conversions. It tries
    /// strict decoding first, and if that fails, retries the element itself with conversions.
    @inline(never)
    private func decodePart<Value: Decodable>(_: Value.Type, at offset: Int, in level: Int) throws
        -> Value
    {
        let read: CBORRepair.Read = CBORRepair.Read(Value.self, at: offset)
        let outer: CBORRepair? = repair.take()
        // A retry with type conversions uses more stack, so it counts as two extra calls towards the nesting limit.
        calls += 2
        defer { (repair, calls) = (outer, calls - 2) }
        if let known: Result<Value, any Error> = outer?.result(of: read) { return try known.get() }
        do {
            if let known = strictErrors?[read] { throw known }
            return try decode(Value.self, at: offset, in: level)
        } catch {
            guard outer?.requestConversion(at: offset) == true else { throw error }
        }
        remember(nil, of: read)
        let result: Result<Value, any Error> = repaired(at: offset, in: level)
        outer?.keep(result, of: read)
        return try result.get()
    }

    @inline(never)
    private func repaired<Value: Decodable>(at offset: Int, in level: Int) -> Result<
        Value, any Error
    > {
        let attempts: CBORRepair = CBORRepair()
        repair = attempts
        while true {
            do {
                return .success(try decode(Value.self, at: offset, in: level, isAttempt: true))
            } catch {
                guard exceeded == nil, attempts.widen() else { return .failure(error) }
            }
        }
    }

    @_specialize(where Item == Int)
    @_specialize(where Item == String)
    func item<Item: CBORItem>(at offset: Int) throws -> Item {
        reader.seek(to: offset)
        do throws(DecodingFailure) {
            let item: Item = try Item.readItem(from: &reader)
            try charge((reader.position - offset) / 16)
            return item
        } catch {
            reader.seek(to: offset)
            guard repair?.requestConversion(at: offset) == true else { throw error }
            guard let item = CBORNumber(reader).flatMap(Item.converting) else {
                throw mismatch(error, Item.self, at: offset)
            }
            try reader.skipItems()
            return item
        }
    }

    private func bytes(at offset: Int) throws(DecodingFailure) -> [UInt8]? {
        reader.seek(to: offset)
        guard let count = try? reader.readCount(.bytes, "bytes") else { return nil }
        try charge(count / 16)
        return try reader.read(count: count)
    }

    /// Returns a byte string as an array of numbers, for a property that used to be a `[UInt8]`.
    func array(ofBytesAt offset: Int) throws(DecodingFailure) -> CBORSource? {
        guard isLenient, let bytes = try bytes(at: offset) else { return nil }
        try charge(bytes.count)
        var writer: ByteWriter = ByteWriter()
        writer.writeHead(.array, UInt64(bytes.count))
        for byte in bytes { byte.writeItem(to: &writer) }
        let array: CBORSource = CBORSource(ByteReader(writer.bytes))
        (array.repair, array.strictErrors, array.calls) = (CBORRepair(allowsAll: true), [:], calls)
        return array
    }

    private func charge(_ cost: Int) throws(DecodingFailure) {
        budget -= cost
        guard budget < 0 else { return }
        let failure: DecodingFailure = DecodingFailure(
            "a value that decodes without reading its parts over and over", at: reader.position)
        exceeded = failure
        throw failure
    }

    /// Returns the offset after an item and its contents.
    func end(ofItemAt offset: Int) throws(DecodingFailure) -> Int {
        reader.seek(to: offset)
        try skipper.skip(&reader)
        return reader.position
    }

    func isNull(at offset: Int) -> Bool {
        guard offset < reader.end else { return false }
        return unsafe reader.withBytes(in: offset..<offset + 1) { unsafe $0[0] == CBOR.null }
    }

    func begin(
        _ major: CBOR.Major, at offset: Int, in level: Int
    ) throws -> CBORContainer {
        guard level < CBOR.deepest else {
            throw DecodingFailure(
                "at most \(CBOR.deepest) levels of nested arrays and maps", at: offset)
        }
        reader.seek(to: offset)
        let count: Int
        do throws(DecodingFailure) {
            count = try reader.readCount(major, major == .map ? "a map" : "an array")
        } catch {
            throw mismatch(error, major == .map ? [String: Any].self : [Any].self, at: offset)
        }
        try charge(count)
        if places.count <= level {
            places += repeatElement(Place(), count: level + 4 - places.count)
        }
        return CBORContainer(start: reader.position, count: count, level: level)
    }

    /// Returns the offset of a key's value; nil if the map has no such key.
    ///
    /// The search starts at the last key that was found, because types usually decode keys in the order of encoding.
    func value(of key: some CodingKey, in map: CBORContainer) throws(DecodingFailure) -> Int? {
        var place = places[map.level]
        if place.map != map.start { place = Place(map: map.start, entry: 0, key: map.start) }
        if let found = bufferedValue(named: key.stringValue, in: map, from: place) { return found }
        for passed in 0..<map.count {
            if passed == Self.longestSearch { return try indexedValue(of: key, in: map) }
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

    /// A fast path of the key search, for a small buffered map with text keys.
    /// - Returns: nil if the general search is needed, and `.some(nil)` if the map has no such key.
    private func bufferedValue(named name: String, in map: CBORContainer, from first: Place)
        -> Int??
    {
        var (name, place): (String, Place) = (name, first)
        let base: Int = reader.base
        guard map.count <= Self.longestSearch else { return nil }
        let isFound: Bool? = name.withUTF8 { name in
            reader.scan { cursor in
                for _ in 0..<map.count {
                    cursor.index = place.key - base
                    guard let isWanted = unsafe cursor.text(equals: name) else { return nil }
                    if isWanted { return true }
                    guard cursor.skip(1, atMost: 64) != nil else { return nil }
                    (place.entry, place.key) =
                        place.entry + 1 == map.count
                        ? (0, map.start) : (place.entry + 1, cursor.index + base)
                }
                return false
            }
        }
        if isFound == true { places[map.level] = place }
        return isFound.map { $0 ? reader.position : nil }
    }

    private func indexedValue(
        of key: some CodingKey, in map: CBORContainer
    ) throws(DecodingFailure) -> Int? {
        if indexes[map.start] == nil {
            var index: [MapKey: Int] = [:]
            var offset: Int = map.start
            for _ in 0..<map.count {
                reader.seek(to: offset)
                let found: MapKey
                if let count = try? reader.readCount(.text, "text") {
                    found = .text(try reader.read(count: count))
                } else {
                    found = .number(try numericKey(at: offset))
                }
                index[found] = index[found] ?? reader.position
                offset = try end(ofItemAt: reader.position)
            }
            indexes[map.start] = index
        }
        let index: [MapKey: Int] = indexes[map.start] ?? [:]
        return number(of: key).flatMap { index[.number($0)] }
            ?? index[.text(Array(key.stringValue.utf8))]
    }

    private func numericKey(at offset: Int) throws(DecodingFailure) -> Int {
        reader.seek(to: offset)
        return try Int.readItem(from: &reader)
    }

    private func number(of key: some CodingKey) -> Int? {
        guard isLenient, key.intValue == nil else { return key.number }
        return Int(key.stringValue).flatMap { String($0) == key.stringValue ? $0 : nil }
    }

    /// Reads a map key, and returns whether it equals `key`.
    private func readKey(_ key: some CodingKey) throws(DecodingFailure) -> Bool {
        let offset = reader.position
        let head = try reader.readHead()
        guard head.major == .text else {
            return number(of: key) == (try numericKey(at: offset))
        }
        guard head.argument <= UInt64(reader.remaining) else {
            throw DecodingFailure("a key", at: offset)
        }
        let range = try reader.skip(Int(head.argument))
        let name = key.stringValue.utf8
        guard name.count == range.count else { return false }
        return unsafe reader.withBytes(in: range) { unsafe name.elementsEqual($0) }
    }

    /// Returns the keys of a map that are valid values of `Key`.
    func keys<Key: CodingKey>(of map: CBORContainer) throws -> [Key] {
        // Fast path for a map with one text key, which is how an enum case is encoded.
        reader.seek(to: map.start)
        guard map.count == 1, let name = reader.scan({ $0.asciiText() }),
            let key = Key(stringValue: name)
        else { return try allKeys(of: map) }
        return [key]
    }

    @inline(never)
    private func allKeys<Key: CodingKey>(of map: CBORContainer) throws -> [Key] {
        var keys: [Key] = []
        var offset = map.start
        for _ in 0..<map.count {
            reader.seek(to: offset)
            let isText = try reader.readHead().major == .text
            let key: Key?
            if isText {
                key = Key(stringValue: try item(at: offset))
            } else {
                let number: Int = try numericKey(at: offset)
                key = Key(intValue: number) ?? (isLenient ? Key(stringValue: String(number)) : nil)
            }
            // Omit a repeated key: a search for it finds the same entry again, so its value would be decoded twice.
            if let key, keys.last?.stringValue.utf8.elementsEqual(key.stringValue.utf8) != true {
                keys.append(key)
            }
            offset = try end(ofItemAt: reader.position)
        }
        return keys
    }
}
