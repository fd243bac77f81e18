// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KV {
    /// The elements of a cursor scan. It fetches one page at a time, and continues after a failover.
    ///
    /// An element that exists during the whole scan appears at least once. An element that is added
    /// or removed during the scan may or may not appear.
    public struct Scan<Element: Sendable>: AsyncSequence, Sendable {
        fileprivate let executor: any KVCommandExecutor
        /// The arguments before the cursor.
        fileprivate let start: CommandBuilder
        fileprivate let pattern: String?
        fileprivate let pageSize: Int
        fileprivate var keyType: KeyType?
        fileprivate let decode: @Sendable (Value) throws -> [Element]

        /// The position of a scan.
        public struct AsyncIterator: AsyncIteratorProtocol {
            fileprivate let scan: Scan
            /// Nil after the last page.
            fileprivate var cursor: String? = "0"
            fileprivate var page: ArraySlice<Element> = []

            /// Returns the next element, or nil at the end.
            /// - Throws: ``ClientError``.
            public mutating func next() async throws(ClientError) -> Element? {
                while page.isEmpty, let cursor {
                    let (next, elements) = try await scan.executor.execute(scan.page(at: cursor))
                    self.cursor = next == "0" ? nil : next
                    page = elements[...]
                }
                return page.popFirst()
            }
        }

        /// Starts a new scan.
        public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(scan: self) }

        private func page(at cursor: String) -> Command<(String, [Element])> {
            var request = start.add(cursor).option("COUNT", pageSize)
            if let pattern { request = request.add("MATCH", pattern) }
            if let keyType { request = request.add("TYPE", keyType.rawValue) }
            return request.returning { [decode] reply in
                let parts = try reply.asArray(minimumCount: 2)
                return (try parts[0].asText(), try decode(parts[1]))
            }
        }
    }
}

extension KVCommandExecutor {
    /// Iterates over the keys.
    /// - Parameters:
    ///   - pattern: A glob pattern that the keys must match.
    ///   - keyType: The data type that the keys must have.
    ///   - pageSize: About how many keys each request examines.
    ///   - type: The type of the keys: `String` or `[UInt8]`.
    public func scan<T: Decodable & Sendable>(
        matching pattern: String? = nil, ofType keyType: KV.KeyType? = nil, pageSize: Int = 100,
        as type: T.Type = String.self
    ) -> KV.Scan<T> {
        KV.Scan(
            executor: self, start: CommandBuilder("SCAN"), pattern: pattern, pageSize: pageSize,
            keyType: keyType
        ) { try $0.asArray().map { try $0.asValue(type) } }
    }

    /// Iterates over the fields of a hash, with their values.
    /// - Parameters:
    ///   - key: The hash.
    ///   - pattern: A glob pattern that the field names must match.
    ///   - pageSize: About how many fields each request examines.
    ///   - type: The type of the values.
    public func hscan<T: Decodable & Sendable>(
        _ key: some StoredBytes, matching pattern: String? = nil, pageSize: Int = 100,
        as type: T.Type = String.self
    ) -> KV.Scan<(field: String, value: T)> {
        hscan(key, matching: pattern, pageSize: pageSize, fieldsAs: String.self, as: type)
    }

    /// Iterates over the fields of a hash whose names may not be UTF-8, with their values.
    /// - Parameters:
    ///   - key: The hash.
    ///   - pattern: A glob pattern that the field names must match.
    ///   - pageSize: About how many fields each request examines.
    ///   - fieldType: The type of the field names, such as `[UInt8]`.
    ///   - type: The type of the values.
    public func hscan<Field: Decodable & Sendable, T: Decodable & Sendable>(
        _ key: some StoredBytes, matching pattern: String? = nil, pageSize: Int = 100,
        fieldsAs fieldType: Field.Type, as type: T.Type = String.self
    ) -> KV.Scan<(field: Field, value: T)> {
        KV.Scan(
            executor: self, start: CommandBuilder("HSCAN", key), pattern: pattern,
            pageSize: pageSize
        ) { try $0.asPairs().map { (try $0.asValue(fieldType), try $1.asValue(type)) } }
    }

    /// Iterates over the members of a set.
    /// - Parameters:
    ///   - key: The set.
    ///   - pattern: A glob pattern that the members must match.
    ///   - pageSize: About how many members each request examines.
    ///   - type: The type of the members.
    public func sscan<T: Decodable & Sendable>(
        _ key: some StoredBytes, matching pattern: String? = nil, pageSize: Int = 100,
        as type: T.Type = String.self
    ) -> KV.Scan<T> {
        KV.Scan(
            executor: self, start: CommandBuilder("SSCAN", key), pattern: pattern,
            pageSize: pageSize
        ) { try $0.asArray().map { try $0.asValue(type) } }
    }

    /// Iterates over the members of a sorted set with their scores, in no particular order.
    /// - Parameters:
    ///   - key: The sorted set.
    ///   - pattern: A glob pattern that the members must match.
    ///   - pageSize: About how many members each request examines.
    ///   - type: The type of the members.
    public func zscan<T: Decodable & Sendable>(
        _ key: some StoredBytes, matching pattern: String? = nil, pageSize: Int = 100,
        as type: T.Type = String.self
    ) -> KV.Scan<KV.Scored<T>> {
        KV.Scan(
            executor: self, start: CommandBuilder("ZSCAN", key), pattern: pattern,
            pageSize: pageSize
        ) { try $0.asScored(type) }
    }
}
