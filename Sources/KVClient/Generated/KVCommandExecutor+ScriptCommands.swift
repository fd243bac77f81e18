// SPDX-License-Identifier: Apache-2.0

// Generated from Commands/ScriptCommands.swift by `.ci/lint-client --write`. Do not edit.

extension KVCommandExecutor {
    /// Runs a Lua script, and returns its result; nil for Lua's `nil` and `false`.
    ///
    /// A string or a number is decoded like a stored value. A table is decoded as an array, such as
    /// `[String]` or `[Int]`. To return a structure, encode it with `cjson.encode`.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func eval<T: Decodable & Sendable>(
        _ script: String, keys: [any StoredBytes] = [], arguments: [any Encodable & Sendable] = [],
        as type: T.Type = String.self
    ) async throws(ClientError) -> T? {
        try await execute(KV.eval(script, keys: keys, arguments: arguments, as: type))
    }

    /// Runs a cached script like `eval`. It fails with `NOSCRIPT` if the script was evicted.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func evalsha<T: Decodable & Sendable>(
        _ digest: String, keys: [any StoredBytes] = [], arguments: [any Encodable & Sendable] = [],
        as type: T.Type = String.self
    ) async throws(ClientError) -> T? {
        try await execute(KV.evalsha(digest, keys: keys, arguments: arguments, as: type))
    }

    /// Adds a script to the cache of all members, and returns its digest for `evalsha`.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func scriptLoad(_ script: String) async throws(ClientError) -> String {
        try await execute(KV.scriptLoad(script))
    }

    /// Calls a function of a loaded library. Its result is decoded like that of `eval`.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func fcall<T: Decodable & Sendable>(
        _ function: String, keys: [any StoredBytes] = [],
        arguments: [any Encodable & Sendable] = [], as type: T.Type = String.self
    ) async throws(ClientError) -> T? {
        try await execute(KV.fcall(function, keys: keys, arguments: arguments, as: type))
    }

    /// Loads a function library, and returns its name. An existing library needs `replace`.
    /// - Throws: ``ClientError``.
    @discardableResult
    public func functionLoad(_ source: String, replace: Bool = false) async throws(ClientError)
        -> String
    {
        try await execute(KV.functionLoad(source, replace: replace))
    }

    /// Deletes a function library. It fails if the library does not exist.
    /// - Throws: ``ClientError``.
    public func functionDelete(library: String) async throws(ClientError) {
        try await execute(KV.functionDelete(library: library))
    }
}
