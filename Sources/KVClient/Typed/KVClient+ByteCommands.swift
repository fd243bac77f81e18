// SPDX-License-Identifier: Apache-2.0

// The commands of the first release, which take and return bytes. Each throws as `execute` does.
extension KVClient {
    /// Returns the value of a key as bytes, or nil if the key does not exist.
    public func get(_ key: some StoredBytes) async throws(ClientError) -> [UInt8]? {
        try await execute(KV.get(key))
    }

    /// Returns the values of several keys as bytes, read atomically. A missing key gives nil.
    public func get(all keys: [some StoredBytes]) async throws(ClientError) -> [[UInt8]?] {
        keys.isEmpty ? [] : try await mget(keys: keys, as: [UInt8].self)
    }

    /// Sets a key to a string or to bytes.
    /// - Returns: Whether it was set; false if the condition did not hold.
    @discardableResult
    public func set(
        _ key: some StoredBytes, to value: some StoredBytes, expires: Expiry = .never,
        _ condition: SetCondition = .always
    ) async throws(ClientError) -> Bool {
        try await execute(KV.set(key, to: value.storedBytes, expires: expires, condition))
    }

    /// Sets several keys atomically.
    public func set(
        all pairs: [(key: some StoredBytes, value: some StoredBytes)]
    ) async throws(ClientError) {
        if pairs.isEmpty { return }
        let request = CommandBuilder("MSET")
            .pairs(pairs.map { ($0.key, $0.value.storedBytes) }, namesAreKeys: true)
        try await execute(request.returningVoid)
    }

    /// Deletes keys.
    /// - Returns: How many of the keys existed.
    @discardableResult
    public func delete(_ keys: (any StoredBytes)...) async throws(ClientError) -> Int {
        keys.isEmpty ? 0 : try await del(keys: keys)
    }

    /// Returns how many of the keys exist. A key that is named twice counts twice.
    public func countExisting(_ keys: (any StoredBytes)...) async throws(ClientError) -> Int {
        keys.isEmpty ? 0 : try await exists(keys: keys)
    }

    /// Adds to the integer in a key. A missing key counts as 0.
    /// - Returns: The new value.
    /// - Throws: `.server` if the value is not a 64-bit integer, or the result would overflow.
    @discardableResult
    public func increment(
        _ key: some StoredBytes, by amount: Int64 = 1
    ) async throws(ClientError) -> Int64 {
        Int64(try await incr(key, by: Int(amount)))
    }

    /// Appends bytes to the value of a key.
    /// - Returns: The new length of the value in bytes.
    @discardableResult
    public func append(
        _ value: some StoredBytes, to key: some StoredBytes
    ) async throws(ClientError) -> Int {
        try await execute(KV.append(value, to: key))
    }

    /// Sets the TTL of a key.
    /// - Parameter time: The TTL, counted from when the command is applied.
    /// - Returns: Whether the key exists.
    @discardableResult
    public func expire(
        _ key: some StoredBytes, after time: Duration
    ) async throws(ClientError) -> Bool {
        try await execute(KV.expire(key, after: time))
    }

    /// Removes the TTL of a key.
    /// - Returns: Whether the key had a TTL.
    @discardableResult
    public func persist(_ key: some StoredBytes) async throws(ClientError) -> Bool {
        try await execute(KV.persist(key))
    }

    /// Returns the TTL of a key.
    public func timeToLive(of key: some StoredBytes) async throws(ClientError) -> TimeToLive {
        try await ttl(key)
    }
}
