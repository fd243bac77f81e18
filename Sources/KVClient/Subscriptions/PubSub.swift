// SPDX-License-Identifier: Apache-2.0

internal import RESP

extension KV {
    /// An event of a Pub/Sub subscription.
    public enum PubSubEvent: Sendable, Equatable {
        /// A published message.
        case message(Message)
        /// The subscription has moved to a new connection. Messages that were published while it had
        /// no connection are lost.
        case reconnected
    }

    /// A published message.
    public struct Message: Sendable, Equatable {
        /// The channel that the message was published on.
        public var channel: String { String(decoding: channelBytes, as: UTF8.self) }
        /// The channel's exact name, which need not be UTF-8 if a pattern has matched it.
        public let channelBytes: [UInt8]
        /// The pattern that matched the channel; nil for a subscription to the channel itself.
        public let pattern: String?
        /// The message's bytes.
        public let payload: [UInt8]

        /// Decodes the message.
        /// - Parameter type: The type that was published.
        /// - Throws: An error that shows the message and why it does not fit the type.
        public func value<T: Decodable>(as type: T.Type = String.self) throws -> T {
            try ValueCoding.decode(type, from: payload)
        }
    }
}

extension KV.PubSubEvent {
    fileprivate init?(_ item: PushInbox.Item) {
        guard case .push(let push) = item else {
            self = .reconnected
            return
        }
        guard let parts = push.elements, let kind = parts.first?.text,
            kind == "message" && parts.count == 3 || kind == "pmessage" && parts.count == 4,
            let channel = try? parts[parts.count - 2].asBytes(),
            let payload = try? parts.last?.asBytes()
        else { return nil }
        let pattern = kind == "pmessage" ? parts[1].text : nil
        self = .message(KV.Message(channelBytes: channel, pattern: pattern, payload: payload))
    }
}

extension KVClient {
    /// Subscribes to Pub/Sub channels. You receive what is published after this call returns.
    ///
    /// Messages arrive in order and at most once. If the connection is lost, the client subscribes
    /// again and reports ``KV/PubSubEvent/reconnected``. Messages in between are lost.
    /// - Parameters:
    ///   - channels: The names of channels.
    ///   - patterns: Glob patterns of channel names.
    /// - Returns: The messages.
    /// - Throws: ``ClientError`` if both lists are empty, or no member accepts the subscription.
    public func subscribe(to channels: [String] = [], patterns: [String] = [])
        async throws(ClientError) -> KV.Subscription<KV.PubSubEvent>
    {
        let commands =
            channels.map { Command(words: "SUBSCRIBE", $0) }
            + patterns.map { Command(words: "PSUBSCRIBE", $0) }
        guard !commands.isEmpty else {
            throw .notSent("a subscription needs a channel or a pattern")
        }
        return try await KV.Subscription(self) { _, _ in
            commands
        } decode: {
            KV.PubSubEvent($0)
        }
    }
}
