// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KV {
    /// An end of a list.
    public enum ListEnd: String, Sendable {
        /// The head, which has index 0.
        case left = "LEFT"
        /// The tail.
        case right = "RIGHT"
    }
}

extension KV {
    /// Adds elements to the left end of a list, one after the other, and returns the new length.
    public static func lpush(_ key: some StoredBytes, elements: [any Encodable]) -> Command<Int> {
        CommandBuilder("LPUSH", key).values(elements).returningInt
    }

    /// Adds elements to the right end of a list, and returns the new length.
    public static func rpush(_ key: some StoredBytes, elements: [any Encodable]) -> Command<Int> {
        CommandBuilder("RPUSH", key).values(elements).returningInt
    }

    /// Removes and returns the first element, or nil if the list is empty.
    public static func lpop<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) -> Command<T?> {
        CommandBuilder("LPOP", key).returningOptional(type)
    }

    /// Removes and returns the last element, or nil if the list is empty.
    public static func rpop<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) -> Command<T?> {
        CommandBuilder("RPOP", key).returningOptional(type)
    }

    /// Pops up to `count` elements from the first list that has any; nil if all are empty.
    public static func lmpop<T: Decodable & Sendable>(
        keys: [any StoredBytes], from end: ListEnd, count: Int = 1, as type: T.Type = String.self
    ) -> Command<(key: String, elements: [T])?> {
        CommandBuilder("LMPOP").countedKeys(keys).add(end.rawValue).option("COUNT", count)
            .returningPops(type) { try $0.asText() }
    }

    /// Runs `lmpop` and returns the key as another type, such as `[UInt8]` for a key that is not UTF-8.
    public static func lmpop<Key: Decodable & Sendable, T: Decodable & Sendable>(
        keys: [any StoredBytes], from end: ListEnd, count: Int = 1, keyAs keyType: Key.Type,
        as type: T.Type = String.self
    ) -> Command<(key: Key, elements: [T])?> {
        CommandBuilder("LMPOP").countedKeys(keys).add(end.rawValue).option("COUNT", count)
            .returningPops(type) { try $0.asValue(keyType) }
    }

    /// Returns the length of a list.
    public static func llen(_ key: some StoredBytes) -> Command<Int> {
        CommandBuilder("LLEN", key).returningInt
    }

    /// Returns the elements from index `start` through `stop`. Negative indexes count from the end.
    public static func lrange<T: Decodable & Sendable>(
        _ key: some StoredBytes, start: Int = 0, stop: Int = -1, as type: T.Type = String.self
    ) -> Command<[T]> {
        CommandBuilder("LRANGE", key).integers(start, stop).returningArray(type)
    }

    /// Returns the element at an index, or nil if there is none. Index -1 is the last element.
    public static func lindex<T: Decodable & Sendable>(
        _ key: some StoredBytes, index: Int, as type: T.Type = String.self
    ) -> Command<T?> {
        CommandBuilder("LINDEX", key).integers(index).returningOptional(type)
    }

    /// Replaces the element at an index. It fails if the index is out of range.
    public static func lset(_ key: some StoredBytes, index: Int, to element: some Encodable)
        -> Command<Void>
    {
        CommandBuilder("LSET", key).integers(index).value(element).returningVoid
    }

    /// Inserts an element on one side of `pivot`, and returns the new length; nil without a pivot.
    public static func linsert(
        _ key: some StoredBytes, element: some Encodable, _ side: ListEnd, of pivot: some Encodable
    ) -> Command<Int?> {
        CommandBuilder("LINSERT", key).add(side == .left ? "BEFORE" : "AFTER").value(pivot).value(
            element
        ).returningInt.map { $0 > 0 ? $0 : nil }
    }

    /// Removes up to `count` occurrences of an element, and returns how many it removed.
    ///
    /// A count of 0 removes all occurrences, and a negative count searches from the right end.
    public static func lrem(_ key: some StoredBytes, element: some Encodable, count: Int = 0)
        -> Command<Int>
    {
        CommandBuilder("LREM", key).integers(count).value(element).returningInt
    }

    /// Keeps only the elements from index `start` through `stop`.
    public static func ltrim(_ key: some StoredBytes, start: Int, stop: Int) -> Command<Void> {
        CommandBuilder("LTRIM", key).integers(start, stop).returningVoid
    }

    /// Returns the index of the `rank`-th occurrence of an element, or nil if there is none.
    public static func lpos(_ key: some StoredBytes, element: some Encodable, rank: Int = 1)
        -> Command<Int?>
    {
        CommandBuilder("LPOS", key).value(element).option("RANK", rank).returning {
            try $0.nonNull?.asInt()
        }
    }

    /// Moves an element to another list and returns it; nil if the source is empty.
    public static func lmove<T: Decodable & Sendable>(
        _ key: some StoredBytes, to destination: some StoredBytes, from sourceEnd: ListEnd = .left,
        at destinationEnd: ListEnd = .right, as type: T.Type = String.self
    ) -> Command<T?> {
        CommandBuilder("LMOVE", key).add(destination, sourceEnd.rawValue, destinationEnd.rawValue)
            .returningOptional(type)
    }

    /// Waits until one of the lists has an element, and pops its first element.
    ///
    /// It returns nil when the timeout has passed. Without a timeout, it waits indefinitely.
    public static func blpop<T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, as type: T.Type = String.self
    ) -> Command<(key: String, element: T)?> {
        CommandBuilder("BLPOP").keys(keys).timeout(timeout).returningPop(type) { try $0.asText() }
    }

    /// Runs `blpop` and returns the key as another type, such as `[UInt8]` for a key that is not UTF-8.
    public static func blpop<Key: Decodable & Sendable, T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, keyAs keyType: Key.Type,
        as type: T.Type = String.self
    ) -> Command<(key: Key, element: T)?> {
        CommandBuilder("BLPOP").keys(keys).timeout(timeout).returningPop(type) {
            try $0.asValue(keyType)
        }
    }

    /// Waits until one of the lists has an element, and pops its last element.
    ///
    /// It returns nil when the timeout has passed. Without a timeout, it waits indefinitely.
    public static func brpop<T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, as type: T.Type = String.self
    ) -> Command<(key: String, element: T)?> {
        CommandBuilder("BRPOP").keys(keys).timeout(timeout).returningPop(type) { try $0.asText() }
    }

    /// Runs `brpop` and returns the key as another type, such as `[UInt8]` for a key that is not UTF-8.
    public static func brpop<Key: Decodable & Sendable, T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, keyAs keyType: Key.Type,
        as type: T.Type = String.self
    ) -> Command<(key: Key, element: T)?> {
        CommandBuilder("BRPOP").keys(keys).timeout(timeout).returningPop(type) {
            try $0.asValue(keyType)
        }
    }

    /// Waits until one of the lists has elements, and pops up to `count` of them.
    ///
    /// It returns nil when the timeout has passed. Without a timeout, it waits indefinitely.
    public static func blmpop<T: Decodable & Sendable>(
        keys: [any StoredBytes], from end: ListEnd, count: Int = 1, timeout: Duration? = nil,
        as type: T.Type = String.self
    ) -> Command<(key: String, elements: [T])?> {
        CommandBuilder("BLMPOP").timeout(timeout).countedKeys(keys).add(end.rawValue).option(
            "COUNT", count
        ).returningPops(type) { try $0.asText() }
    }

    /// Runs `blmpop` and returns the key as another type, such as `[UInt8]` for a key that is not UTF-8.
    public static func blmpop<Key: Decodable & Sendable, T: Decodable & Sendable>(
        keys: [any StoredBytes], from end: ListEnd, count: Int = 1, timeout: Duration? = nil,
        keyAs keyType: Key.Type, as type: T.Type = String.self
    ) -> Command<(key: Key, elements: [T])?> {
        CommandBuilder("BLMPOP").timeout(timeout).countedKeys(keys).add(end.rawValue).option(
            "COUNT", count
        ).returningPops(type) { try $0.asValue(keyType) }
    }

    /// Waits until a list has an element, moves it to another list, and returns it.
    ///
    /// It returns nil when the timeout has passed. Without a timeout, it waits indefinitely.
    public static func blmove<T: Decodable & Sendable>(
        _ key: some StoredBytes, to destination: some StoredBytes, from sourceEnd: ListEnd = .left,
        at destinationEnd: ListEnd = .right, timeout: Duration? = nil, as type: T.Type = String.self
    ) -> Command<T?> {
        CommandBuilder("BLMOVE", key).add(destination, sourceEnd.rawValue, destinationEnd.rawValue)
            .timeout(timeout).returningOptional(type)
    }
}

extension CommandBuilder {
    fileprivate func returningPop<Key, T: Decodable & Sendable>(
        _ type: T.Type, key: @escaping @Sendable (Value) throws -> Key
    ) -> KV.Command<(key: Key, element: T)?> {
        returning { reply in
            guard let parts = try reply.nonNull?.asArray(minimumCount: 2) else { return nil }
            return (try key(parts[0]), try parts[1].asValue(type))
        }
    }

    fileprivate func returningPops<Key, T: Decodable & Sendable>(
        _ type: T.Type, key: @escaping @Sendable (Value) throws -> Key
    ) -> KV.Command<(key: Key, elements: [T])?> {
        returning { reply in
            guard let parts = try reply.nonNull?.asArray(minimumCount: 2) else { return nil }
            return (try key(parts[0]), try parts[1].asArray().map { try $0.asValue(type) })
        }
    }
}
