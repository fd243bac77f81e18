// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KV {
    /// Sets a JSON document, or the values that a JSONPath selects in it, and returns whether it did.
    ///
    /// False means that the condition did not hold, or that the object for a new member does not exist.
    public static func jsonSet(
        _ key: some StoredBytes, path: String = "$", to value: some Encodable,
        _ condition: SetCondition = .always
    ) -> Command<Bool> {
        CommandBuilder("JSON.SET", key).add(path).json(value).condition(condition).returning {
            $0 != .null
        }
    }

    /// Applies a JSON merge patch to a document, or to the values that a JSONPath selects, and returns whether it did.
    public static func jsonMerge(_ key: some StoredBytes, path: String = "$", patch: some Encodable)
        -> Command<Bool>
    {
        CommandBuilder("JSON.MERGE", key).add(path).json(patch).returning { $0 != .null }
    }

    /// Returns a JSON document, or nil if the key does not exist.
    public static func jsonGet<T: Decodable & Sendable>(_ key: some StoredBytes, as type: T.Type)
        -> Command<T?>
    {
        CommandBuilder("JSON.GET", key).returning {
            $0 == .null ? nil : try ValueCoding.decode(type, fromJSON: $0.asBytes())
        }
    }

    /// Returns the values that a JSONPath selects in a document. A missing key has none.
    public static func jsonSelect<T: Decodable & Sendable>(
        _ key: some StoredBytes, path: String, as type: T.Type
    )
        -> Command<[T]>
    {
        CommandBuilder("JSON.GET", key).add(path).returning {
            $0 == .null ? [] : try ValueCoding.decode([T].self, fromJSON: $0.asBytes())
        }
    }

    /// Deletes the values that a JSONPath selects in a document, and returns their number.
    public static func jsonDel(_ key: some StoredBytes, path: String) -> Command<Int> {
        CommandBuilder("JSON.DEL", key).add(path).returningInt
    }
}
