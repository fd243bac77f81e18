// SPDX-License-Identifier: Apache-2.0

extension KV {
    /// Runs a Lua script, and returns its result; nil for Lua's `nil` and `false`.
    ///
    /// A string or a number is decoded like a stored value. A table is decoded as an array, such as
    /// `[String]` or `[Int]`. To return a structure, encode it with `cjson.encode`.
    public static func eval<T: Decodable & Sendable>(
        _ script: String, keys: [any StoredBytes] = [], arguments: [any Encodable] = [],
        as type: T.Type = String.self
    ) -> Command<T?> {
        CommandBuilder("EVAL").add(script).calling(keys, arguments, type)
    }

    /// Runs a cached script like `eval`. It fails with `NOSCRIPT` if the script was evicted.
    public static func evalsha<T: Decodable & Sendable>(
        _ digest: String, keys: [any StoredBytes] = [], arguments: [any Encodable] = [],
        as type: T.Type = String.self
    ) -> Command<T?> {
        CommandBuilder("EVALSHA").add(digest).calling(keys, arguments, type)
    }

    /// Adds a script to the cache of all members, and returns its digest for `evalsha`.
    public static func scriptLoad(_ script: String) -> Command<String> {
        CommandBuilder("SCRIPT").add("LOAD", script).returning { try $0.asText() }
    }

    /// Calls a function of a loaded library. Its result is decoded like that of `eval`.
    public static func fcall<T: Decodable & Sendable>(
        _ function: String, keys: [any StoredBytes] = [], arguments: [any Encodable] = [],
        as type: T.Type = String.self
    ) -> Command<T?> {
        CommandBuilder("FCALL").add(function).calling(keys, arguments, type)
    }

    /// Loads a function library, and returns its name. An existing library needs `replace`.
    public static func functionLoad(_ source: String, replace: Bool = false) -> Command<String> {
        CommandBuilder("FUNCTION").add("LOAD").flag("REPLACE", if: replace).add(source).returning {
            try $0.asText()
        }
    }

    /// Deletes a function library. It fails if the library does not exist.
    public static func functionDelete(library: String) -> Command<Void> {
        CommandBuilder("FUNCTION").add("DELETE", library).returningVoid
    }
}

extension CommandBuilder {
    fileprivate func calling<T: Decodable & Sendable>(
        _ keys: [any StoredBytes], _ arguments: [any Encodable], _ type: T.Type
    ) -> KV.Command<T?> {
        countedKeys(keys).values(arguments).returning { try $0.asScriptResult(type) }
    }
}
