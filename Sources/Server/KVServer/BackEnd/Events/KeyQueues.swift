// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// A key, and what a blocked client waits for at that key.
struct AwaitedKey: Hashable {
    let key: DatabaseKey
    let subject: BlockingRequest.Subject
}

extension BlockingRequest {
    func awaitedKeys(in database: UInt8) -> [AwaitedKey] {
        keys.map {
            AwaitedKey(key: DatabaseKey($0.name, in: database), subject: $0.subject)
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

    /// Replaces each `$` of an `XREAD` by the id of the stream's last entry.
    mutating func resolveLastIDs(of blocked: BlockedCommand, in store: borrowing KVStore) {
        let id = blocked.command.id
        let arguments = BlockingRequest.resolveLastIDs(
            of: id, Array(blocked.bytes[LogCommand.headerBytes...]), in: store)
        guard let request = try? BlockingRequest(id, arguments) else { return }
        remove(blocked)
        blocked.bytes = blocked.bytes[..<LogCommand.headerBytes] + arguments
        blocked.keys = request.awaitedKeys(in: id.database)
        add(blocked)
    }

    /// Looks up what a key has.
    mutating func check(_ key: AwaitedKey, in store: borrowing KVStore) {
        guard queues[key] != nil else { return }
        let found = key.subject.find(under: key.key.name, in: key.key.database, of: store)
        queues[key]?.type = found.type
        queues[key]?.count = found.count
        if case .delivery(_, _?) = key.subject, found.count < .max {
            let idle = key.subject.claimableEntries(
                under: key.key.name, in: key.key.database, of: store)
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

    /// True if a command need not wait: a key has enough for it and all before it, or has the wrong type.
    func hasSomething(for command: BlockedCommand) -> Bool {
        command.keys.contains { key in
            guard let queue = queues[key], queue.type != nil else { return false }
            return queue.type != command.type
                || queue.count >= (command.wasChosen ? 1 : queue.commands.count)
        }
    }

    /// Orders queues by their longest-waiting commands, and the queues of one command by key.
    private func isBefore(_ one: AwaitedKey, _ other: AwaitedKey) -> Bool {
        let numbers: [UInt64] = [one, other].map { queues[$0]?.commands.first?.number ?? 0 }
        guard numbers[0] == numbers[1] else { return numbers[0] < numbers[1] }
        return one.key.name.lexicographicallyPrecedes(other.key.name)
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
