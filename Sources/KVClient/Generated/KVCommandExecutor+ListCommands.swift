// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/ListCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Adds elements to the left end of a list, one after the other, and returns the new length.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func lpush(_ key: some StoredBytes, elements: [any Encodable & Sendable])
        async throws(ClientError) -> Int
    {
        try await execute(KV.lpush(key, elements: elements))
    }

    /// Adds elements to the right end of a list, and returns the new length.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func rpush(_ key: some StoredBytes, elements: [any Encodable & Sendable])
        async throws(ClientError) -> Int
    {
        try await execute(KV.rpush(key, elements: elements))
    }

    /// Removes and returns the first element, or nil if the list is empty.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func lpop<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) async throws(ClientError) -> T? {
        try await execute(KV.lpop(key, as: type))
    }

    /// Removes and returns the last element, or nil if the list is empty.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func rpop<T: Decodable & Sendable>(
        _ key: some StoredBytes, as type: T.Type = String.self
    ) async throws(ClientError) -> T? {
        try await execute(KV.rpop(key, as: type))
    }

    /// Pops up to `count` elements from the first list that has any; nil if all are empty.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func lmpop<T: Decodable & Sendable>(
        keys: [any StoredBytes], from end: KV.ListEnd, count: Int = 1, as type: T.Type = String.self
    ) async throws(ClientError) -> (key: String, elements: [T])? {
        try await execute(KV.lmpop(keys: keys, from: end, count: count, as: type))
    }

    /// Runs `lmpop` and returns the key as another type, such as `[UInt8]` for a key that is not UTF-8.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func lmpop<Key: Decodable & Sendable, T: Decodable & Sendable>(
        keys: [any StoredBytes], from end: KV.ListEnd, count: Int = 1, keyAs keyType: Key.Type,
        as type: T.Type = String.self
    ) async throws(ClientError) -> (key: Key, elements: [T])? {
        try await execute(KV.lmpop(keys: keys, from: end, count: count, keyAs: keyType, as: type))
    }

    /// Returns the length of a list.
    /// - Throws: ``ClientError``.
    public func llen(_ key: some StoredBytes) async throws(ClientError) -> Int {
        try await execute(KV.llen(key))
    }

    /// Returns the elements from index `start` through `stop`. Negative indexes count from the end.
    /// - Throws: ``ClientError``.
    public func lrange<T: Decodable & Sendable>(
        _ key: some StoredBytes, start: Int = 0, stop: Int = -1, as type: T.Type = String.self
    ) async throws(ClientError) -> [T] {
        try await execute(KV.lrange(key, start: start, stop: stop, as: type))
    }

    /// Returns the element at an index, or nil if there is none. Index -1 is the last element.
    /// - Throws: ``ClientError``.
    public func lindex<T: Decodable & Sendable>(
        _ key: some StoredBytes, index: Int, as type: T.Type = String.self
    ) async throws(ClientError) -> T? {
        try await execute(KV.lindex(key, index: index, as: type))
    }

    /// Replaces the element at an index. It fails if the index is out of range.
    /// - Throws: ``ClientError``.
    public func lset(_ key: some StoredBytes, index: Int, to element: some Encodable & Sendable)
        async throws(ClientError)
    {
        try await execute(KV.lset(key, index: index, to: element))
    }

    /// Inserts an element on one side of `pivot`, and returns the new length; nil without a pivot.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func linsert(
        _ key: some StoredBytes, element: some Encodable & Sendable, _ side: KV.ListEnd,
        of pivot: some Encodable & Sendable
    ) async throws(ClientError) -> Int? {
        try await execute(KV.linsert(key, element: element, side, of: pivot))
    }

    /// Removes up to `count` occurrences of an element, and returns how many it removed.
    ///
    /// A count of 0 removes all occurrences, and a negative count searches from the right end.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func lrem(_ key: some StoredBytes, element: some Encodable & Sendable, count: Int = 0)
        async throws(ClientError) -> Int
    {
        try await execute(KV.lrem(key, element: element, count: count))
    }

    /// Keeps only the elements from index `start` through `stop`.
    /// - Throws: ``ClientError``.
    public func ltrim(_ key: some StoredBytes, start: Int, stop: Int) async throws(ClientError) {
        try await execute(KV.ltrim(key, start: start, stop: stop))
    }

    /// Returns the index of the `rank`-th occurrence of an element, or nil if there is none.
    /// - Throws: ``ClientError``.
    public func lpos(_ key: some StoredBytes, element: some Encodable & Sendable, rank: Int = 1)
        async throws(ClientError) -> Int?
    {
        try await execute(KV.lpos(key, element: element, rank: rank))
    }

    /// Moves an element to another list and returns it; nil if the source is empty.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func lmove<T: Decodable & Sendable>(
        _ key: some StoredBytes, to destination: some StoredBytes,
        from sourceEnd: KV.ListEnd = .left, at destinationEnd: KV.ListEnd = .right,
        as type: T.Type = String.self
    ) async throws(ClientError) -> T? {
        try await execute(
            KV.lmove(key, to: destination, from: sourceEnd, at: destinationEnd, as: type))
    }

    /// Waits until one of the lists has an element, and pops its first element.
    ///
    /// It returns nil when the timeout has passed. Without a timeout, it waits indefinitely.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func blpop<T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, as type: T.Type = String.self
    ) async throws(ClientError) -> (key: String, element: T)? {
        try await execute(KV.blpop(keys: keys, timeout: timeout, as: type))
    }

    /// Runs `blpop` and returns the key as another type, such as `[UInt8]` for a key that is not UTF-8.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func blpop<Key: Decodable & Sendable, T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, keyAs keyType: Key.Type,
        as type: T.Type = String.self
    ) async throws(ClientError) -> (key: Key, element: T)? {
        try await execute(KV.blpop(keys: keys, timeout: timeout, keyAs: keyType, as: type))
    }

    /// Waits until one of the lists has an element, and pops its last element.
    ///
    /// It returns nil when the timeout has passed. Without a timeout, it waits indefinitely.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func brpop<T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, as type: T.Type = String.self
    ) async throws(ClientError) -> (key: String, element: T)? {
        try await execute(KV.brpop(keys: keys, timeout: timeout, as: type))
    }

    /// Runs `brpop` and returns the key as another type, such as `[UInt8]` for a key that is not UTF-8.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func brpop<Key: Decodable & Sendable, T: Decodable & Sendable>(
        keys: [any StoredBytes], timeout: Duration? = nil, keyAs keyType: Key.Type,
        as type: T.Type = String.self
    ) async throws(ClientError) -> (key: Key, element: T)? {
        try await execute(KV.brpop(keys: keys, timeout: timeout, keyAs: keyType, as: type))
    }

    /// Waits until one of the lists has elements, and pops up to `count` of them.
    ///
    /// It returns nil when the timeout has passed. Without a timeout, it waits indefinitely.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func blmpop<T: Decodable & Sendable>(
        keys: [any StoredBytes], from end: KV.ListEnd, count: Int = 1, timeout: Duration? = nil,
        as type: T.Type = String.self
    ) async throws(ClientError) -> (key: String, elements: [T])? {
        try await execute(
            KV.blmpop(keys: keys, from: end, count: count, timeout: timeout, as: type))
    }

    /// Runs `blmpop` and returns the key as another type, such as `[UInt8]` for a key that is not UTF-8.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func blmpop<Key: Decodable & Sendable, T: Decodable & Sendable>(
        keys: [any StoredBytes], from end: KV.ListEnd, count: Int = 1, timeout: Duration? = nil,
        keyAs keyType: Key.Type, as type: T.Type = String.self
    ) async throws(ClientError) -> (key: Key, elements: [T])? {
        try await execute(
            KV.blmpop(
                keys: keys, from: end, count: count, timeout: timeout, keyAs: keyType, as: type))
    }

    /// Waits until a list has an element, moves it to another list, and returns it.
    ///
    /// It returns nil when the timeout has passed. Without a timeout, it waits indefinitely.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func blmove<T: Decodable & Sendable>(
        _ key: some StoredBytes, to destination: some StoredBytes,
        from sourceEnd: KV.ListEnd = .left, at destinationEnd: KV.ListEnd = .right,
        timeout: Duration? = nil, as type: T.Type = String.self
    ) async throws(ClientError) -> T? {
        try await execute(
            KV.blmove(
                key, to: destination, from: sourceEnd, at: destinationEnd, timeout: timeout,
                as: type))
    }
}
