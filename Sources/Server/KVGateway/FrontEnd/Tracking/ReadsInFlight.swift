// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// The keys that a command or a transaction reads.
struct ReadSet {
    private(set) var keys: [[UInt8]] = []
    private(set) var byteCount = 0
    /// True if it runs a script, whose keys are known only afterwards.
    private(set) var hasScripts = false
    /// True if it has too many keys to track. ``keys`` is then empty.
    private(set) var isTooLarge = false

    private static var maximumBytes: Int { 1 << 20 }

    var isEmpty: Bool { keys.isEmpty && !hasScripts && !isTooLarge }

    mutating func add(_ command: CommandID, _ arguments: RequestArguments) {
        if command.isScript { hasScripts = true }
        guard command.kind == .read, !isTooLarge else { return }
        let indexes = unsafe command.keyIndexes(count: arguments.count) { unsafe arguments[$0] }
        byteCount += indexes.reduce(0) {
            unsafe $0 + arguments[$1].count + Invalidation.keyOverhead
        }
        if byteCount > Self.maximumBytes {
            (keys, byteCount, isTooLarge) = ([], 0, true)
        } else {
            keys += indexes.map { arguments.bytes(at: $0) }
        }
    }
}

/// Owns the numbers of the replies that the invalidations of one connection must not overtake.
struct ReadsInFlight {
    /// The latest read of any key.
    private var latest: UInt32?
    /// The latest read that may include every key.
    private var latestOfUnknownKeys: UInt32?
    private var latestOfKey: [Fingerprint: UInt32] = [:]

    /// The number of keys above which the reads so far count as reads of every key.
    private static var maximumKeys: Int { 1024 }

    mutating func add(_ reads: ReadSet, reply: UInt32, in replies: ReplyQueue) {
        if !isAnyOwed(in: replies) {
            latestOfUnknownKeys = nil
            latestOfKey.removeAll(keepingCapacity: latestOfKey.count <= 8)
        }
        latest = reply
        let isFull = latestOfKey.count + reads.keys.count > Self.maximumKeys
        guard !isFull, !reads.hasScripts, !reads.isTooLarge else {
            latestOfUnknownKeys = reply
            latestOfKey = [:]
            return
        }
        for key in reads.keys { latestOfKey[Fingerprint(key)] = reply }
    }

    /// The reply to the latest read, if it is not in the output yet.
    func lastOwed(in replies: ReplyQueue) -> UInt32? { isAnyOwed(in: replies) ? latest : nil }

    /// True if a reply that may depend on the key is not in the output yet.
    func isOwed(_ key: [UInt8], in replies: ReplyQueue) -> Bool {
        latestOfUnknownKeys.map(replies.isOwed) == true
            || latestOfKey[Fingerprint(key)].map(replies.isOwed) == true
    }

    private func isAnyOwed(in replies: ReplyQueue) -> Bool { latest.map(replies.isOwed) == true }
}
