// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns the subscriptions of this member's clients, and sends them messages, keyspace events and Sentinel events.
///
/// `PUBLISH` is a log command. Every member sends the message to its own subscribers when it applies the command.
package final class PubSub {
    /// The value of `notify-keyspace-events`; nil until a client sets it.
    var keyEvents: KeyEvents?
    /// The ids of the subscribers that have sent ``Notice/forwards``. Only looked up.
    package var forwardingClients: Set<UInt64> = []
    weak var reporter: SubscriberReporter?
    private(set) var subscribers = Topics(
        channels: SubscriberIndex(of: .channel), patterns: SubscriberIndex(of: .pattern),
        shardChannels: SubscriberIndex(of: .shardChannel))

    private let member: MemberState
    private let memory: ClientMemory
    private let reads: ReadBatcher
    /// The channel of each numbered message of the last applied entry, and the number of its receivers on this member.
    private var receivers: [(channel: [UInt8], isSharded: Bool, count: Int64)] = []
    /// True if `receivers` is that of the entry that is being applied.
    private var isWithinEntry: Bool = false
    private var held: HeldMessages = HeldMessages()
    /// The shard channels of the clients of links, by client id.
    private var linkedNames: [UInt64: Set<[UInt8]>] = [:]

    init(_ member: MemberState, _ memory: ClientMemory, _ reads: ReadBatcher) {
        self.member = member
        self.memory = memory
        self.reads = reads
    }

    /// Subscribes a client after a linearizable read, so that it gets no earlier message, however far behind this member is.
    func subscribe(to topic: Topic, _ names: [[UInt8]], _ ticket: Ticket) {
        let begin = { [self] in
            let names: [[UInt8]] = names + exchange(&ticket.client.furtherSubscriptions, with: [])
            if ticket.client.wantsEvents {
                list(ticket.client, in: topic, names)
                if ticket.client.outbox.isLink {
                    linkedNames[ticket.client.id, default: []].formUnion(names)
                }
            }
        }
        // Without a leader nothing is published, so a client that subscribes then misses nothing.
        reads.add(for: ticket, .linearizable) { store in
            if ticket.route.isRouted, !store.serves(ticket.route) {
                ticket.redirect()
            } else {
                begin()
                self.confirm(ticket)
            }
        } fail: { _ in
            begin()
            ticket.confirm()
        }
    }

    /// Confirms a change of subscriptions; see ``SubscriberReporter``.
    func confirm(_ ticket: Ticket) {
        if let reporter { reporter.confirm(ticket) } else { ticket.confirm() }
    }

    private func report(_ names: [[UInt8]], _ topic: Topic) {
        for name in names { reporter?.set(subscribers[topic][name].count, of: name, topic) }
    }

    var hasHeldMessages: Bool { !held.isEmpty }

    /// Call this once the outcomes of the last applied entry have been reported.
    @inline(__always)
    func releaseHeldMessages() { if !held.isEmpty { held.release() } }

    /// See ``Notice/subscribed(_:_:)``.
    func list(_ client: Client, in topic: Topic, _ names: [[UInt8]]) {
        for name in names { subscribers[topic].add(client, to: name) }
        report(names, topic)
    }

    /// The names with subscribers that match a pattern, sorted.
    func names(of topic: Topic, matching pattern: [UInt8]) -> [[UInt8]] {
        subscribers[topic].names(matching: pattern)
    }

    /// True if a client may get keyspace events.
    package var wantsKeyEvents: Bool {
        subscribers.channels.keyEventNames + subscribers.patterns.keyEventNames > 0
            || keyEvents != nil && subscribers.patterns.count > 0
    }

    func remove(_ client: Client, from topic: Topic, _ names: [[UInt8]]) {
        var names: [[UInt8]] = names
        // All of a connection's links are told, whichever has the subscription.
        if client.outbox.isLink {
            names = names.filter { linkedNames[client.id]?.remove($0) != nil }
        }
        for name in names { subscribers[topic].remove(client, from: name) }
        report(names, topic)
    }

    func removeFromShardChannels(_ client: Client) {
        // unordered: all are removed
        for name in linkedNames.removeValue(forKey: client.id) ?? [] {
            subscribers.shardChannels.remove(client, from: name)
            report([name], .shardChannel)
        }
    }

    /// Sends the messages of the entry that has just been applied.
    /// - Parameter isEarly: True if the entry is still being applied, so that more of its messages may follow.
    @inline(__always)
    func publish(_ messages: [News.Message], isEarly: Bool = false) {
        if !receivers.isEmpty, !isWithinEntry { receivers.removeAll(keepingCapacity: true) }
        isWithinEntry = isEarly
        for message in messages {
            let count: Int64 = send(message)
            if message.isNumbered { receivers.append((message.channel, message.isSharded, count)) }
        }
    }

    /// The output of a log command, in which each `PUBLISH` has the number of its receivers on all members.
    @inline(__always)
    func countingReceivers(in applied: Applied<KVReply>) -> KVReply {
        guard !receivers.isEmpty, applied.index == member.appliedIndex else {
            return applied.output
        }
        return countingReceivers(in: applied.output)
    }

    /// Sends a Sentinel event.
    package func publish(_ event: SentinelEvents.Event) {
        let (channel, text) = (Array(event.channel.utf8), Array(event.message.utf8))
        _ = push([Array("message".utf8), channel, text], to: subscribers.channels[channel])
        for pattern in subscribers.patterns.patterns(matching: channel) {
            // The names of all events start with + or -.
            _ = push(
                [Array("pmessage".utf8), pattern, channel, text], to: subscribers.patterns[pattern],
                isOnlyForSentinelClients: pattern.first != channel.first)
        }
    }

    /// Sends keyspace events as Redis does.
    ///
    /// Until `notify-keyspace-events` is set, all events are sent, but only to clients that have named such channels. So a
    /// client that has set it on another member misses nothing here, and one that listens to `*` gets nothing unexpected.
    func publishKeyEvents(_ changes: [UInt8]) {
        guard wantsKeyEvents else { return }
        for event in KeyEvent.all(in: changes) { publish(event, to: nil) }
    }

    /// - Parameter audience: Whether a subscriber gets the event; nil if all do.
    package func publish(_ event: KeyEvent, to audience: ((Client) -> Bool)?) {
        let wanted = keyEvents ?? .all
        guard wanted.contains(event.type) else { return }
        let isForAll = keyEvents != nil
        let includes: ([UInt8]) -> Bool = { isForAll || KeyEvents.areMeant(by: $0) }
        let (name, database) = (Array(event.name.utf8), "@\(event.database)__:")
        if wanted.contains(.byKey) {
            send(name, to: Array("__keyspace\(database)".utf8) + event.key, includes, audience)
        }
        if wanted.contains(.byEvent) {
            send(event.key, to: Array("__keyevent\(database)".utf8) + name, includes, audience)
        }
    }

    private func countingReceivers(in reply: KVReply) -> KVReply {
        if case .published(let index) = reply, index < receivers.count {
            let (channel, isSharded, local): ([UInt8], Bool, Int64) = receivers[Int(index)]
            return .integer(
                reporter?.receivers(of: channel, isSharded: isSharded, local: local) ?? local)
        }
        if case .array(let replies) = reply {
            return .array(replies.map { countingReceivers(in: $0) })
        }
        return reply
    }

    /// - Returns: The number of receivers.
    private func send(_ message: News.Message) -> Int64 {
        guard message.isSharded else { return send(message.text, to: message.channel) }
        return push(
            [Array("smessage".utf8), message.channel, message.text],
            to: subscribers.shardChannels[message.channel])
    }

    /// - Parameter includes: Whether a pattern that matches the channel gets the message.
    /// - Returns: The number of receivers, counting a client once for each of its patterns.
    @discardableResult
    private func send(
        _ text: [UInt8], to channel: [UInt8], _ includes: ([UInt8]) -> Bool = { _ in true },
        _ audience: ((Client) -> Bool)? = nil
    ) -> Int64 {
        func chosen(_ clients: [Client]) -> [Client] {
            audience.map { clients.filter($0) } ?? clients
        }
        var count = push(
            [Array("message".utf8), channel, text], to: chosen(subscribers.channels[channel]))
        for pattern in subscribers.patterns.patterns(matching: channel) where includes(pattern) {
            count += push(
                [Array("pmessage".utf8), pattern, channel, text],
                to: chosen(subscribers.patterns[pattern]))
        }
        return count
    }

    /// Sends a message to clients, and evicts those that have too much unread output.
    /// - Returns: The number of receivers.
    private func push(
        _ words: [[UInt8]], to clients: [Client], isOnlyForSentinelClients: Bool = false
    ) -> Int64 {
        guard !clients.isEmpty else { return 0 }
        var text: [UInt8] = []
        for word in words { ReplyWriter().bulk(word, to: &text) }
        let event = ConnectionEvent.message(
            count: words.count, text, isOnlyForSentinelClients: isOnlyForSentinelClients)
        // The free space for clients that have read everything so far.
        var room =
            text.count > member.options.assuredBytes ? memory.limit - memory.unreadBytes : .max
        var count: Int64 = 0
        let reporter: SubscriberReporter? = reporter
        for client in clients where client.wantsEvents {
            let waiting = client.outputBytes + held.byteCount(of: client)
            let fits =
                waiting == 0
                ? text.count <= room
                : waiting + text.count <= member.options.maximumPushedBytes
                    && memory.hasRoom(for: text.count, client)
            guard fits else {
                client.evict(.unreadMessages)
                continue
            }
            room -= text.count
            reporter?.confirmEarly(client)
            held.send(event, byteCount: text.count, to: client)
            count += 1
        }
        return count
    }
}
