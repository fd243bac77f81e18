// SPDX-License-Identifier: Apache-2.0

/// Owns the messages of the last applied entry for clients that may have a command in that entry.
///
/// As in Redis, a client gets the reply to a command before the messages that the command has caused.
struct HeldMessages {
    private var messages: [(client: Client, event: ConnectionEvent, byteCount: Int)] = []
    /// The held bytes by client id. Only looked up.
    private var bytes: [UInt64: Int] = [:]
    private var byteCount: Int = 0

    /// The memory budget does not count held messages, so they are sent early when they exceed this.
    private static var maximumBytes: Int { 4 << 20 }

    var isEmpty: Bool { messages.isEmpty }

    func byteCount(of client: Client) -> Int { isEmpty ? 0 : bytes[client.id] ?? 0 }

    /// Sends a message, or holds it until ``release()``.
    mutating func send(_ event: ConnectionEvent, byteCount count: Int, to client: Client) {
        guard client.writes.count > 0 || byteCount(of: client) > 0 else {
            return client.send(event, byteCount: count)
        }
        if byteCount > Self.maximumBytes { release() }
        messages.append((client, event, count))
        bytes[client.id, default: 0] += count
        byteCount += count
    }

    mutating func release() {
        for (client, event, count) in messages { client.send(event, byteCount: count) }
        self = HeldMessages()
    }
}
