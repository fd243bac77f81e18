// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// A key of one of the databases.
struct DatabaseKey: Hashable {
    let database: UInt8
    let bytes: [UInt8]
}

/// A key, and what a blocked client waits for at that key.
struct AwaitedKey: Hashable {
    let key: DatabaseKey
    let subject: BlockingRequest.Subject
}

/// Owns one blocking command, from its arrival until its reply.
final class BlockedCommand {
    /// The state of a blocking command between its arrival and its reply.
    enum Stage {
        /// A read has yet to show whether there is an element.
        case checking
        /// There is nothing for the client.
        case waiting
        /// There may be something. The command is to be proposed, or answered if it only reads.
        case woken
        /// The command is being proposed or answered.
        case running
        /// The client has been told that it is its turn, and keeps its position while it runs the command across groups.
        case notified
    }

    let ticket: Ticket
    let command: LogCommand
    let details: LogDetails?
    /// The command in its log format.
    var bytes: [UInt8]
    var keys: [AwaitedKey]
    /// The type that the keys must have.
    let type: DataType
    /// How many of a key's elements the command may take.
    let share: Int
    /// Its position in the order of arrival.
    let number: UInt64
    /// When it times out, in milliseconds on the monotonic clock; the maximum for never.
    var deadline: UInt64
    var stage = Stage.checking
    /// Set while a check waits for values from the disk: the consistency with which to repeat it.
    var pendingCheck: ReadConsistency?
    var lease: ValueLease?
    /// True if `CLIENT UNBLOCK … ERROR` has ended it.
    var endsWithError = false
    /// Set if the command has keys in other groups too, and only queues here.
    var turn: TurnRequest?
    /// The consumer of an `XREADGROUP`, until ``ConsumerHeartbeats`` has recorded it.
    var consumer: [UInt8]?

    init(
        _ command: LogCommand, _ details: LogDetails?, _ bytes: [UInt8], _ request: BlockingRequest,
        _ ticket: Ticket,
        number: UInt64, now: UInt64
    ) {
        self.ticket = ticket
        self.command = command
        self.details = details
        self.bytes = bytes
        self.number = number
        keys = request.awaitedKeys(in: command.id.database)
        type = request.type
        share = request.share
        consumer = request.consumer
        deadline = request.timeout == 0 ? .max : now + UInt64(request.timeout)
    }

    /// True for `XREAD`, which takes nothing.
    var isRead: Bool { command.id.kind == .read && turn == nil }

    /// The keys that it uses in this group.
    var commandKeys: CommandKeys {
        guard turn == nil else { return CommandKeys(names: keys.map(\.key.bytes)) }
        return unsafe bytes[LogCommand.headerBytes...].withUnsafeBytes {
            unsafe CommandKeys(of: command.id, $0)
        }
    }

    /// True if it has a session stamp, and so can be proposed only once.
    var isStamped: Bool { details != nil }
}

extension BlockingRequest {
    func awaitedKeys(in database: UInt8) -> [AwaitedKey] {
        keys.map {
            AwaitedKey(key: DatabaseKey(database: database, bytes: $0.name), subject: $0.subject)
        }
    }
}

/// Owns a first-come, first-served queue of blocked commands for each key, and what each key has to offer.
struct KeyQueues {
    /// The commands that wait for one key, and its contents as of the last applied entry.
    struct KeyQueue {
        fileprivate(set) var type: DataType?
        fileprivate(set) var count = 0
        /// In order of arrival.
        fileprivate(set) var commands: [BlockedCommand] = []
        fileprivate var isChanged = false
    }

    private var queues: [AwaitedKey: KeyQueue] = [:]
    private var subjects: [DatabaseKey: [BlockingRequest.Subject]] = [:]
    /// The number of queues for consumer groups.
    private var groupQueues = 0
    private var changed: [AwaitedKey] = []

    /// For queues of `XREADGROUP … CLAIM`: the cluster time at which one more pending entry has been idle for long enough.
    private var claimTimes: [AwaitedKey: Int64] = [:]
    /// No element of ``claimTimes`` is earlier.
    private(set) var nextClaimTime: Int64?

    /// The number of keys that clients wait for, and of those that a consumer group waits for.
    var keyCounts: (all: Int, ofGroups: Int) {
        guard awaitsGroups else { return (subjects.count, 0) }
        // unordered: they are only counted
        let ofGroups: Int = subjects.values.count {
            $0.contains { if case .delivery = $0 { true } else { false } }
        }
        return (subjects.count, ofGroups)
    }

    /// True if a client has to learn when a key becomes a string.
    var awaitsGroups: Bool { groupQueues > 0 }

    /// True if a command may have become able to run.
    var hasChanges: Bool { !changed.isEmpty }

    mutating func add(_ command: BlockedCommand) {
        for key in command.keys {
            if queues[key] == nil {
                subjects[key.key, default: []].append(key.subject)
                if case .delivery = key.subject { groupQueues += 1 }
            }
            let index = position(of: command, in: key)
            queues[key, default: KeyQueue()].commands.insert(command, at: index)
        }
    }

    mutating func remove(_ command: BlockedCommand) {
        for key in command.keys {
            let index = position(of: command, in: key)
            queues[key]?.commands.remove(at: index)
            guard queues[key]?.commands.isEmpty == true else { continue }
            queues[key] = nil
            if !claimTimes.isEmpty { claimTimes[key] = nil }
            if case .delivery = key.subject { groupQueues -= 1 }
            subjects[key.key]?.removeAll { $0 == key.subject }
            if subjects[key.key]?.isEmpty == true { subjects[key.key] = nil }
        }
        markChanged(command)
    }

    /// Looks up what a key has.
    mutating func check(_ key: AwaitedKey, in store: borrowing KVStore) {
        guard queues[key] != nil else { return }
        let found = key.subject.find(under: key.key.bytes, in: key.key.database, of: store)
        queues[key]?.type = found.type
        queues[key]?.count = found.count
        if case .delivery(_, _?) = key.subject, found.count < .max {
            let idle = key.subject.claimableEntries(
                under: key.key.bytes, in: key.key.database, of: store)
            queues[key]?.count += idle.count
            claimTimes[key] = idle.nextTime
            if let time = idle.nextTime { nextClaimTime = min(time, nextClaimTime ?? time) }
        }
        markChanged(key)
    }

    /// Counts the pending entries that have become idle enough through the passing of time alone.
    mutating func advance(toClusterTime now: Int64) {
        guard let next = nextClaimTime, next <= now else { return }
        let due = claimTimes.filter { $0.value <= now }.map(\.key)  // unordered: sorted
        for key in due.sorted(by: isBefore) {
            claimTimes[key] = nil
            if let count = queues[key]?.count, count < .max { queues[key]?.count = count + 1 }
            markChanged(key)
        }
        nextClaimTime = claimTimes.values.min()  // unordered: a minimum
    }

    /// Looks up a key for all commands that wait for it.
    mutating func check(_ key: DatabaseKey, in store: borrowing KVStore) {
        for subject in subjects[key] ?? [] {
            check(AwaitedKey(key: key, subject: subject), in: store)
        }
    }

    /// Has the queues of a command's keys examined again: those behind it may be able to run.
    mutating func markChanged(_ command: BlockedCommand) {
        for key in command.keys { markChanged(key) }
    }

    /// Returns the queues that have changed since the last call.
    mutating func takeChanged() -> [KeyQueue] {
        defer { changed.removeAll(keepingCapacity: true) }
        return changed.compactMap { key in
            queues[key]?.isChanged = false
            return queues[key]
        }
    }

    /// True if a new command need not wait: a key has enough for it and all before it, or has the wrong type.
    func hasSomething(for command: BlockedCommand) -> Bool {
        command.keys.contains { key in
            guard let queue = queues[key], queue.type != nil else { return false }
            return queue.type != command.type || queue.count >= queue.commands.count
        }
    }

    /// Orders queues by their longest-waiting commands, and the queues of one command by key.
    private func isBefore(_ one: AwaitedKey, _ other: AwaitedKey) -> Bool {
        let numbers: [UInt64] = [one, other].map { queues[$0]?.commands.first?.number ?? 0 }
        guard numbers[0] == numbers[1] else { return numbers[0] < numbers[1] }
        return one.key.bytes.lexicographicallyPrecedes(other.key.bytes)
    }

    private func position(of command: BlockedCommand, in key: AwaitedKey) -> Int {
        queues[key]?.commands.partitionPoint { $0.number < command.number } ?? 0
    }

    private mutating func markChanged(_ key: AwaitedKey) {
        guard queues[key]?.isChanged == false else { return }
        queues[key]?.isChanged = true
        changed.append(key)
    }
}
