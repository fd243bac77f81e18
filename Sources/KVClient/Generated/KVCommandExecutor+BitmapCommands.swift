// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/BitmapCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Sets a bit, and returns its previous value.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func setbit(_ key: some StoredBytes, offset: Int, to bit: Bool) async throws(ClientError)
        -> Bool
    {
        try await execute(KV.setbit(key, offset: offset, to: bit))
    }

    /// Returns a bit. Bits beyond the end of the value are false.
    /// - Throws: ``ClientError``.
    public func getbit(_ key: some StoredBytes, offset: Int) async throws(ClientError) -> Bool {
        try await execute(KV.getbit(key, offset: offset))
    }

    /// Counts the set bits, in the whole value or in a range of bit offsets.
    /// - Throws: ``ClientError``.
    public func bitcount(_ key: some StoredBytes, bits: ClosedRange<Int>? = nil)
        async throws(ClientError) -> Int
    {
        try await execute(KV.bitcount(key, bits: bits))
    }

    /// Returns the offset of the first bit with a value, or nil if there is none.
    ///
    /// Without a range of bit offsets, the bits beyond the end of the value count as false.
    /// - Throws: ``ClientError``.
    public func bitpos(_ key: some StoredBytes, of bit: Bool, bits: ClosedRange<Int>? = nil)
        async throws(ClientError) -> Int?
    {
        try await execute(KV.bitpos(key, of: bit, bits: bits))
    }

    /// Combines bitmaps into `destination`, and returns its length in bytes.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func bitop(
        _ operation: KV.BitOperation, keys: [any StoredBytes], into destination: some StoredBytes
    ) async throws(ClientError) -> Int {
        try await execute(KV.bitop(operation, keys: keys, into: destination))
    }

    /// Reads and changes integer fields of a bitmap.
    ///
    /// It returns one result for each operation other than `overflow`: nil if an overflow failed it.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func bitfield(_ key: some StoredBytes, operations: [KV.BitfieldOperation])
        async throws(ClientError) -> [Int?]
    {
        try await execute(KV.bitfield(key, operations: operations))
    }
}
