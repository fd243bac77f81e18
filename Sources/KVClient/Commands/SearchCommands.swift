// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KV {
    /// The keys that a search has found.
    public struct SearchResults: Hashable, Sendable {
        /// One key, and the values that were asked for.
        public struct Document: Hashable, Sendable {
            /// The key, as UTF-8.
            public let key: String
            /// The values by their names, as UTF-8. A whole JSON document has the name `$`.
            public let fields: [String: String]
        }

        /// The number of all matches, including those on other pages.
        public let total: Int
        /// The matches on the requested page, in order.
        public let documents: [Document]
    }

    /// Creates an index over the hashes or the JSON documents whose keys have a prefix.
    ///
    /// The schema has the words that follow `SCHEMA` in `FT.CREATE`, such as `["price", "NUMERIC", "color", "TAG"]`.
    public static func createIndex(
        _ name: String, prefix: String, onJSON: Bool = false, schema: [String]
    )
        -> Command<Void>
    {
        CommandBuilder("FT.CREATE").add(
            name, "ON", onJSON ? "JSON" : "HASH", "PREFIX", "1", prefix, "SCHEMA"
        )
        .add(all: schema).returningVoid
    }

    /// Deletes an index, and keeps its keys.
    public static func dropIndex(_ name: String) -> Command<Void> {
        CommandBuilder("FT.DROPINDEX").add(name).returningVoid
    }

    /// Finds the keys of an index that match a query in dialect 2.
    ///
    /// Pass users' text and vectors as parameters, which the query names as `$name`. Without `fields`, whole documents are returned.
    public static func search(
        _ index: String, query: String, parameters: [String: [UInt8]] = [:], fields: [String] = [],
        sortBy: String? = nil, descending: Bool = false, offset: Int = 0, count: Int = 10
    ) -> Command<SearchResults> {
        var builder: CommandBuilder = CommandBuilder("FT.SEARCH").add(
            index, query, "DIALECT", "2", "LIMIT"
        )
        .integers(offset, count).add("PARAMS").integers(2 * parameters.count)
        for (name, value) in parameters.sorted(by: { $0.key < $1.key }) {
            builder = builder.add(name, value)
        }
        if !fields.isEmpty {
            builder = builder.add("RETURN").integers(fields.count).add(all: fields)
        }
        if let sortBy { builder = builder.add("SORTBY", sortBy).flag("DESC", if: descending) }
        return builder.returning { reply in
            func text(_ value: Value) throws -> String {
                String(decoding: try value.asBytes(), as: UTF8.self)
            }
            let items: [Value] = try reply.asArray(minimumCount: 1)
            let documents: [SearchResults.Document] = try Value.array(Array(items.dropFirst()))
                .asPairs().map {
                    let fields: [(String, String)] = try $1.asPairs().map {
                        (try text($0), try text($1))
                    }
                    return SearchResults.Document(
                        key: try text($0), fields: Dictionary(fields) { first, _ in first })
                }
            return SearchResults(total: try items[0].asInt(), documents: documents)
        }
    }
}
