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

/// The commands that wait for one ``AwaitedKey``, and its contents as of the last applied entry.
final class BlockedQueue {
    fileprivate let key: AwaitedKey
    /// Its position in the order in which the queues were created.
    fileprivate let number: UInt64
    fileprivate(set) var type: DataType?
    fileprivate(set) var count: Int = 0
    /// In order of arrival.
    fileprivate(set) var commands: [BlockedCommand] = []
    fileprivate var isChanged: Bool = false
    /// Its index in ``QueuesOfKey/all``.
    fileprivate var index: Int = 0
    /// For `XREADGROUP … CLAIM`: the cluster time at which one more pending entry has been idle for long enough.
    fileprivate var claimTime: Int64?

    fileprivate init(_ key: AwaitedKey, number: UInt64) { (self.key, self.number) = (key, number) }

    fileprivate func position(of command: BlockedCommand) -> Int {
        commands.partitionPoint { $0.number < command.number }
    }
}

/// The queues of one key. A stream has one for each consumer group, and for each id after which clients read.
private final class QueuesOfKey {
    private(set) var all: [BlockedQueue] = []
    /// By the name of their consumer group. Only looked up.
    private(set) var ofGroup: [[UInt8]: [BlockedQueue]] = [:]
    /// The latest round in which all of them were checked.
    var checkedRound: UInt64?

    func add(_ queue: BlockedQueue) {
        queue.index = all.count
        all.append(queue)
        guard case .delivery(let group, _) = queue.key.subject else { return }
        ofGroup[group, default: []].append(queue)
    }

    func remove(_ queue: BlockedQueue) {
        all.last?.index = queue.index
        all.swapAt(queue.index, all.count - 1)
        all.removeLast()
        guard case .delivery(let group, _) = queue.key.subject else { return }
        ofGroup[group]?.removeAll { $0 === queue }
        if ofGroup[group]?.isEmpty == true { ofGroup[group] = nil }
    }
}

/// Owns a first-come, first-served queue of blocked commands for each key, and what each key has to offer.
struct KeyQueues {
    private var queues: [AwaitedKey: BlockedQueue] = [:]
    private var ofKey: [DatabaseKey: QueuesOfKey] = [:]
    /// The number of keys that a consumer group waits for.
    private var streamCount: Int = 0
    private var changed: [BlockedQueue] = []
    /// The queues that have a claim time, the earliest last.
    private var claiming: [BlockedQueue] = []
    private var nextNumber: UInt64 = 0
    private var round: UInt64 = 0

    var nextClaimTime: Int64? { claiming.last?.claimTime }

    /// The number of keys that clients wait for, and of those that a consumer group waits for.
    var keyCounts: (all: Int, ofGroups: Int) { (ofKey.count, streamCount) }

    /// True if a client has to learn when a key becomes a string.
    var awaitsGroups: Bool { streamCount > 0 }

    /// True if a command may have become able to run.
    var hasChanges: Bool { !changed.isEmpty }

    mutating func add(_ command: BlockedCommand) {
        for key in command.keys {
            let queue: BlockedQueue = queues[key] ?? addQueue(for: key)
            queue.commands.insert(command, at: queue.position(of: command))
        }
    }

    mutating func remove(_ command: BlockedCommand) {
        for key in command.keys {
            guard let queue = queues[key] else { continue }
            queue.commands.remove(at: queue.position(of: command))
            if queue.commands.isEmpty { remove(queue) } else { markChanged(queue) }
        }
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
        if let queue = queues[key] { check(queue, in: store) }
    }

    /// Call it when the store has changed. Within one round, each key is looked up once, however often it has changed.
    mutating func beginRound() { round += 1 }

    /// Looks up a key for all commands that wait for it.
    mutating func check(_ key: DatabaseKey, in store: borrowing KVStore) {
        guard let own = ofKey[key], exchange(&own.checkedRound, with: round) != round else {
            return
        }
        for queue in own.all { check(queue, in: store) }
    }

    /// Looks up the consumer groups that an entry has used.
    /// - Returns: False if they were too many to list, so that any key may have changed.
    mutating func checkChangedGroups(of store: borrowing KVStore) -> Bool {
        let groups: [ChangedGroup]? = exchange(&store.news.changedGroups, with: ChangedGroups()).all
        beginRound()
        for group in groups ?? [] {
            guard let name = group.name else {
                check(group.stream, in: store)
                continue
            }
            for queue in ofKey[group.stream]?.ofGroup[name] ?? [] { check(queue, in: store) }
        }
        store.news.recordsGroups = awaitsGroups
        return groups != nil
    }

    /// Counts the pending entries that have become idle enough through the passing of time alone.
    mutating func advance(toClusterTime now: Int64) {
        while let queue = claiming.last, let time = queue.claimTime, time <= now {
            setClaimTime(nil, of: queue)
            if queue.count < .max { queue.count += 1 }
            markChanged(queue)
        }
    }

    /// Has the queues of a command's keys examined again: those behind it may be able to run.
    mutating func markChanged(_ command: BlockedCommand) {
        for key in command.keys {
            if let queue = queues[key] { markChanged(queue) }
        }
    }

    /// Returns the queues that have changed since the last call.
    mutating func takeChanged() -> [BlockedQueue] {
        for queue in changed { queue.isChanged = false }
        return exchange(&changed, with: [])
    }

    /// True if a command need not wait: a key has enough for it and all before it, or has the wrong type.
    func hasSomething(for command: BlockedCommand) -> Bool {
        command.keys.contains { key in
            guard let queue = queues[key], queue.type != nil else { return false }
            return queue.type != command.type
                || queue.count >= (command.wasChosen ? 1 : queue.commands.count)
        }
    }

    private mutating func addQueue(for key: AwaitedKey) -> BlockedQueue {
        let queue: BlockedQueue = BlockedQueue(key, number: nextNumber)
        let own: QueuesOfKey = ofKey[key.key] ?? QueuesOfKey()
        nextNumber += 1
        (queues[key], ofKey[key.key]) = (queue, own)
        streamCount -= own.ofGroup.count.signum()
        own.add(queue)
        streamCount += own.ofGroup.count.signum()
        return queue
    }

    private mutating func remove(_ queue: BlockedQueue) {
        setClaimTime(nil, of: queue)
        queues[queue.key] = nil
        guard let own = ofKey[queue.key.key] else { return }
        streamCount -= own.ofGroup.count.signum()
        own.remove(queue)
        streamCount += own.ofGroup.count.signum()
        if own.all.isEmpty { ofKey[queue.key.key] = nil }
    }

    private mutating func check(_ queue: BlockedQueue, in store: borrowing KVStore) {
        let (key, subject): (DatabaseKey, BlockingRequest.Subject) = (
            queue.key.key, queue.key.subject
        )
        assert(WorkProbe.note(visits: 1))
        (queue.type, queue.count) = subject.find(under: key.name, in: key.database, of: store)
        if case .delivery(_, _?) = subject, queue.count < .max {
            let idle = subject.claimableEntries(under: key.name, in: key.database, of: store)
            queue.count += idle.count
            setClaimTime(idle.nextTime, of: queue)
        }
        markChanged(queue)
    }

    private mutating func setClaimTime(_ time: Int64?, of queue: BlockedQueue) {
        func index(at time: Int64, in claiming: [BlockedQueue]) -> Int {
            claiming.partitionPoint { ($0.claimTime ?? 0, $0.number) > (time, queue.number) }
        }
        guard time != queue.claimTime else { return }
        if let old = queue.claimTime { claiming.remove(at: index(at: old, in: claiming)) }
        queue.claimTime = time
        if let time { claiming.insert(queue, at: index(at: time, in: claiming)) }
    }

    private mutating func markChanged(_ queue: BlockedQueue) {
        if !exchange(&queue.isChanged, with: true) { changed.append(queue) }
    }
}
