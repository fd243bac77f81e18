// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KV {
    /// Where a change stream starts.
    public enum ChangeStart: Sendable, Equatable {
        /// With an initial sync of all existing keys.
        case initialSync
        /// With the next change.
        case now
        /// After the event that had this ``KV/Change/revision``.
        case after(revision: String)
    }

    /// An event of the change stream.
    public struct Change: Sendable, Equatable {
        /// What an event means.
        public enum Kind: String, Sendable {
            /// An initial sync starts. Discard what you know about the keys.
            case begin
            /// A key exists, as part of the initial sync. A sharded cluster also sends this
            /// when the key's slot has moved.
            case key
            /// The initial sync is complete, or was not requested. Changes follow.
            case ready
            /// A key has a new value or a new TTL.
            case set
            /// A key was deleted or evicted.
            case deleted
            /// A key has expired.
            case expired
        }

        /// What the event means.
        public let kind: Kind
        /// The position from which you can resume; nil during an initial sync.
        public let revision: String?
        /// The key's bytes; empty for `begin` and `ready`.
        public let keyBytes: [UInt8]
        /// The key's value, if it is a string of at most 4 KiB.
        public let payload: [UInt8]?
        /// When the key expires, in milliseconds since 1970; nil if it has no TTL.
        public let expiresAt: Int?

        /// The key as text. Bytes that are not UTF-8 become U+FFFD.
        public var key: String { String(decoding: keyBytes, as: UTF8.self) }

        /// Decodes the key's value, or returns nil if the event has none.
        /// - Parameter type: The type that was stored.
        /// - Throws: An error that shows the value and why it does not fit the type.
        public func value<T: Decodable>(as type: T.Type = String.self) throws -> T? {
            try ValueCoding.decodeIfPresent(type, from: payload)
        }

        fileprivate init?(_ item: PushInbox.Item) {
            guard case .push(let push) = item, let parts = push.elements, parts.count >= 6,
                parts[0].text == "change", let kind = Kind(rawValue: parts[1].text ?? "")
            else { return nil }
            self.kind = kind
            revision = parts[2].text
            keyBytes = (try? parts[3].nonNull?.asBytes()) ?? []
            payload = try? parts[4].nonNull?.asBytes()
            expiresAt = parts[5].integer.map { Int($0) }
        }
    }
}

extension KVClient {
    /// Streams the changes of keys (`KV.WATCH`), each once and in order.
    ///
    /// After a failover, the stream resumes from its last revision. If the new member no longer has
    /// that revision, you receive ``KV/Change/Kind/begin`` and a new initial sync.
    /// - Parameters:
    ///   - prefix: The start of the keys to watch; empty for all keys.
    ///   - start: Where the stream starts.
    /// - Returns: The events.
    /// - Throws: ``ClientError`` if the revision is malformed, or no member accepts the request.
    public func changes(prefix: any StoredBytes = "", from start: KV.ChangeStart = .initialSync)
        async throws(ClientError) -> KV.Subscription<KV.Change>
    {
        let request = CommandBuilder("KV.WATCH").add("PREFIX", prefix)
        return try await KV.Subscription(self) { isReconnection, position in
            // A second NOW would skip the changes since the first one.
            let resumed = start == .now && isReconnection ? .initialSync : start
            switch position ?? resumed {
            case .initialSync: return [request.arguments]
            case .now: return [request.add("SINCE", "NOW").arguments]
            case .after(let revision): return [request.add("SINCE", revision).arguments]
            }
        } decode: {
            KV.Change($0)
        }
    }
}
