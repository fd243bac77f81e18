// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import RESP

/// Owns the channels, patterns and key prefix that one connection listens to.
package struct Subscriptions {
    /// True from the first subscription until the last has ended. A RESP2 client can then send only a few commands.
    package private(set) var isActive = false
    /// True once the back end has confirmed a subscription. Earlier messages belong to subscriptions that have ended.
    private(set) var receivesMessages = false
    /// The same for `KV.WATCH`.
    package private(set) var receivesChanges = false
    /// The approximate memory that the subscriptions take here and in the back end.
    private(set) var byteCount = 0

    private var names = Topics<Set<[UInt8]>>(channels: [], patterns: [], shardChannels: [])
    private var watchedPrefix: [UInt8]?

    /// The bytes that a subscription takes besides its name: two table entries and one list entry.
    static var overhead: Int { 96 }

    package func count(of topic: Topic) -> Int { names[topic].count }

    /// All names of one kind, sorted.
    package func all(_ topic: Topic) -> [[UInt8]] {
        names[topic].sorted(by: SubscriberIndex.isBefore)
    }

    /// Adds subscriptions.
    /// - Returns: The names that are new, and the confirmations for the client.
    mutating func add(
        _ wanted: [[UInt8]], to topic: Topic, _ writer: ReplyWriter
    ) -> (added: [[UInt8]], reply: [UInt8]) {
        var (added, reply): ([[UInt8]], [UInt8]) = ([], [])
        for name in wanted {
            if names[topic].insert(name).inserted {
                added.append(name)
                byteCount += name.count + Self.overhead
            }
            confirm(topic.words.begin, topic, name, writer, to: &reply)
        }
        isActive = true
        return (added, reply)
    }

    /// Removes subscriptions.
    /// - Returns: The names that it had, and the confirmations for the client.
    package mutating func remove(
        _ unwanted: [[UInt8]], from topic: Topic, _ writer: ReplyWriter
    ) -> (removed: [[UInt8]], reply: [UInt8]) {
        var (removed, reply): ([[UInt8]], [UInt8]) = ([], [])
        for name in unwanted {
            if names[topic].remove(name) != nil {
                removed.append(name)
                byteCount -= name.count + Self.overhead
            }
            confirm(topic.words.end, topic, name, writer, to: &reply)
        }
        if unwanted.isEmpty { confirm(topic.words.end, topic, nil, writer, to: &reply) }
        return (removed, reply)
    }

    /// The back end has made the last change of channels or patterns.
    package mutating func changeConfirmed() {
        receivesMessages = Topic.allCases.contains { count(of: $0) > 0 }
        isActive = receivesMessages || watchedPrefix != nil
    }

    package mutating func beginWatching(_ prefix: [UInt8]) {
        watchedPrefix = prefix
        receivesChanges = false
        isActive = true
    }

    /// The back end has started the watch, or has failed to.
    mutating func watchConfirmed(_ isStarted: Bool) {
        if !isStarted { watchedPrefix = nil }
        receivesChanges = watchedPrefix != nil
        isActive = receivesMessages || receivesChanges
    }

    /// Ends all subscriptions, and returns the notices that end them in the back end.
    mutating func endAll() -> [Notice] {
        var notices = Topic.allCases.filter { count(of: $0) > 0 }.map {
            Notice.unsubscribed($0, all($0))
        }
        if watchedPrefix != nil { notices.append(.stoppedWatching) }
        self = Subscriptions()
        return notices
    }

    func arePermitted(for user: User) -> Bool {
        names.channels.allSatisfy { user.mayHear($0, isPattern: false) }
            && names.shardChannels.allSatisfy { user.mayHear($0, isPattern: false) }
            && names.patterns.allSatisfy { user.mayHear($0, isPattern: true) }
            && watchedPrefix.map { user.mayFollow($0) } ?? true
    }

    /// The number in a confirmation. Shard channels are counted separately.
    private func total(with topic: Topic) -> Int {
        topic == .shardChannel
            ? names.shardChannels.count : names.channels.count + names.patterns.count
    }

    private func confirm(
        _ word: String, _ topic: Topic, _ name: [UInt8]?, _ writer: ReplyWriter,
        to out: inout [UInt8]
    ) {
        writer.beginPush(3, to: &out)
        writer.bulk(word, to: &out)
        if let name { writer.bulk(name, to: &out) } else { writer.null(to: &out) }
        writer.integer(Int64(total(with: topic)), to: &out)
    }
}
