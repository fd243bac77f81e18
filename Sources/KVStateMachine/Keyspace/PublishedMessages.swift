// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Holds the published messages until they are delivered, and counts those of the running command for its limits.
///
/// The counts are the same on all members, whenever the messages are delivered.
struct PublishedMessages {
    /// What one command has published.
    struct Tally {
        var count: Int = 0
        var bytes: Int = 0
    }

    /// The limit for one command. Only a script can exceed it, because other commands are shorter.
    static let maximumBytes: Int = 64 << 20
    /// Above this many bytes, the messages are delivered without waiting for the end of their entry.
    static var backlogBytes: Int { 16 << 20 }

    private var pending: [News.Message] = []
    private var pendingBytes: Int = 0
    /// The command that has published last.
    private var publisher: CommandPosition = .start
    private var tally: Tally = Tally()
    /// How many messages of the publisher's entry are numbered.
    private var numberedCount: UInt32 = 0

    func tally(of command: CommandPosition) -> Tally { command == publisher ? tally : Tally() }

    /// Call it before each message.
    /// - Parameter keepsEarlierEntries: A standby applies many of its source's entries before it delivers their messages.
    /// - Returns: The messages of earlier commands, if they are too many to hold any longer.
    mutating func begin(_ command: CommandPosition, keepsEarlierEntries: Bool) -> [News.Message]? {
        guard command != publisher else { return nil }
        if command.index != publisher.index {
            numberedCount = 0
            if !keepsEarlierEntries { _ = takePending() }
        }
        (publisher, tally) = (command, Tally())
        return pendingBytes > Self.backlogBytes ? takePending() : nil
    }

    /// - Returns: How many numbered messages of the entry precede it.
    mutating func add(_ message: News.Message, isLimited: Bool) throws(KVError) -> UInt32 {
        let bytes: Int = tally.bytes + message.channel.count + message.text.count
        guard bytes <= Self.maximumBytes || !isLimited else { throw .tooManyMessages }
        tally = Tally(count: tally.count + 1, bytes: bytes)
        pending.append(message)
        pendingBytes += message.memoryBytes
        return exchange(&numberedCount, with: numberedCount + (message.isNumbered ? 1 : 0))
    }

    /// Withdraws the messages of a command after its first `count`.
    /// - Parameter bytes: What the remaining ones count with; nil to keep counting the withdrawn ones.
    mutating func withdraw(after count: Int, bytes: Int? = nil, of command: CommandPosition) {
        guard command == publisher else { return }
        for message in pending.suffix(tally.count - count) {
            pendingBytes -= message.memoryBytes
            if message.isNumbered { numberedCount -= 1 }
        }
        pending.removeLast(tally.count - count)
        tally = Tally(count: count, bytes: bytes ?? tally.bytes)
    }

    /// Takes the remaining messages at the end of an entry.
    mutating func take() -> [News.Message] {
        guard !pending.isEmpty else { return [] }
        (tally, numberedCount) = (Tally(), 0)
        return takePending()
    }

    private mutating func takePending() -> [News.Message] {
        pendingBytes = 0
        return exchange(&pending, with: [])
    }
}

extension News.Message {
    fileprivate var memoryBytes: Int { channel.count + text.count + 96 }
}

extension KVStore {
    /// The running command, as the limits on messages see it. Before machine version 17, an entry counts as one command.
    var publisher: CommandPosition {
        CommandPosition(
            index: logIndex, offset: semantics.has(.independentCommands) ? clock.place.offset : 0)
    }

    /// The number of messages that the running command has published.
    var publishedCount: Int { news.messages.tally(of: publisher).count }

    /// Adds a message of the running command.
    /// - Returns: Its number within the entry, if it is numbered.
    func publish(_ message: News.Message) throws(KVError) -> UInt32 {
        let news: News = news
        if let backlog = unsafe news.messages.begin(publisher, keepsEarlierEntries: news.isWatched)
        {
            news.deliverEarly?(backlog, self)
        }
        return try news.messages.add(message, isLimited: !limits.areLifted)
    }
}
