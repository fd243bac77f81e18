// SPDX-License-Identifier: Apache-2.0

// Fast paths for dictionaries, of which large states mostly consist. They produce and accept the same bytes as a
// dictionary's own `Codable` conformance, which converts every key several times and looks each value up by its key.

protocol CBOREncodableMap {
    /// Encodes a dictionary as a CBOR map.
    /// - Returns: False if the keys are neither strings nor integers. Nothing is written then.
    func write(to sink: CBORSink, in level: Int) throws -> Bool
}

protocol CBORDecodableMap {
    /// Decodes a dictionary from a CBOR map.
    /// - Returns: nil if the key type is neither `String` nor `Int`, an `Int` key is stored as
    ///   text, or a key is repeated.
    static func read(from source: CBORSource, at offset: Int, in level: Int) throws -> Self?
}

extension Dictionary: CBOREncodableMap where Value: Encodable {
    func write(to sink: CBORSink, in level: Int) throws -> Bool {
        guard Key.self == String.self || Key.self == Int.self else { return false }
        let start: Int = sink.writer.bytes.count
        sink.begin(.map, at: start, in: level)
        for (key, value) in self {  // unordered: the sink sorts the entries.
            sink.grow(at: start, in: level)
            if Key.self == String.self,
                let number = unsafe unsafeBitCast(key, to: String.self).keyNumber
            {
                number.writeItem(to: &sink.writer)
            } else {
                _ = sink.writer.writeScalar(key)
            }
            try sink.encode(value, in: level + 1)
        }
        return true
    }
}

extension Dictionary: CBORDecodableMap where Value: Decodable {
    static func read(from source: CBORSource, at offset: Int, in level: Int) throws -> Self? {
        guard Key.self == String.self || Key.self == Int.self else { return nil }
        let map: CBORContainer = try source.begin(.map, at: offset, in: level)
        var (result, next): (Self, Int) = (
            Self(minimumCapacity: Swift.min(map.count, 1 << 20)), map.start
        )
        for count in 0..<map.count {
            source.reader.seek(to: next)
            let isText: Bool = try source.reader.readHead().major == .text
            let key: Key
            if Key.self == String.self {
                let name: String =
                    isText ? try source.item(at: next) : String(try source.item(at: next) as Int)
                key = unsafe unsafeBitCast(name, to: Key.self)
            } else {
                guard !isText else { return nil }
                key = unsafe unsafeBitCast(try source.item(at: next) as Int, to: Key.self)
            }
            let value: Int = source.reader.position
            result.updateValue(try source.decode(Value.self, at: value, in: level + 1), forKey: key)
            guard result.count > count else { return nil }
            next = try source.end(ofItemAt: value)
        }
        return result
    }
}

extension String {
    /// The integer to encode in place of this dictionary key; nil unless it converts back to the same string.
    fileprivate var keyNumber: Int? { Int(self).flatMap { String($0) == self ? $0 : nil } }
}

extension CBORSource {
    /// Whether the next item is a map with at least 16 entries.
    /// For a smaller map, finding out whether the decoded type is a dictionary would cost more than it saves.
    var isAtLargeMap: Bool {
        let offset: Int = reader.position
        defer { reader.seek(to: offset) }
        return (try? reader.readHead()).map { $0.major == .map && $0.argument >= 16 } ?? false
    }
}
