// SPDX-License-Identifier: Apache-2.0

package import Raft

/// A database other than 0: a store like the one that it belongs to, which tells it the time.
final class Database {
    var store: KVStore

    init(_ store: consuming KVStore) { self.store = store }
}

extension KVStore {
    /// How many databases there are. The store itself is database 0, to which the others cost nothing.
    public static let databaseCount = 16
    /// The machine version that knows of others than 0.
    package static let databaseVersion: MachineVersion = 2
    /// How much a database may hold for it to be freed by the command that removes it.
    private static let bytesFreedAtOnce = 256 << 10

    /// Calls `body` with a database, to be read.
    func withDatabase<Result>(_ number: UInt8, _ body: (borrowing KVStore) -> Result) -> Result {
        if number == 0 { return body(self) }
        if number < databases.count, let other = databases[Int(number)] { return body(other.store) }
        // Whoever asks for many keys of one that is not there must not wait for as many to be made.
        return if let vacant { body(vacant.store) } else { body(KVStore(beside: self)) }
    }

    /// Calls `body` with a database, to be changed.
    mutating func changeDatabase<Result>(
        _ number: UInt8, _ body: (inout KVStore) -> Result
    ) -> Result {
        if number == 0 { return body(&self) }
        while databases.count <= number { databases.append(nil) }
        let other = databases[Int(number)] ?? Database(KVStore(beside: self, number: number))
        databases[Int(number)] = other
        other.store.index = index
        other.store.version = version
        return body(&other.store)
    }

    /// Carries out a command that is for another database.
    mutating func carryOutElsewhere(
        _ call: inout CommandCall, _ isInTransaction: Bool, _ steps: Int
    ) -> KVReply {
        var its = call.inDatabase0
        let database = call.command.database
        let (reply, work) = changeDatabase(database) { store in
            let reply = store.carryOut(&its, isInTransaction: isInTransaction, steps: steps)
            return (reply, store.unfinished.take())
        }
        if let work { unfinished = WorkElsewhere(database: database, work: work) }
        return reply
    }

    /// Answers a command that reads another database.
    func answerElsewhere(_ call: inout CommandCall) -> KVAnswer {
        var its = call.inDatabase0
        // Random choices go by it, and a snapshot brings it up to date on one member alone.
        let number = Int(call.command.database)
        if call.isLogged, number < databases.count { databases[number]?.store.index = index }
        ((number < databases.count ? databases[number] : nil) ?? vacant)?.store.version = version
        let answer = withDatabase(call.command.database) { $0.answer(&its) }
        if case .later(let more) = answer { more.database = call.command.database }
        return answer
    }

    /// Moves a key with its value and its deadline, unless there is one like it already.
    mutating func move(_ key: Key, to target: UInt8, by command: CommandID) -> KVReply {
        let source = command.database
        let isTaken = changeDatabase(target) { $0.find(key) != nil }
        let moved: (entry: Entry, deadline: Int64?)? = changeDatabase(source) { store in
            guard !isTaken, let position = store.find(key) else { return nil }
            let deadline = position.entry.hasDeadline ? position.entry.deadline : nil
            return (store.shards[key.hash].take(at: position, key.hash), deadline)
        }
        guard let moved else { return .integer(0) }
        changeDatabase(target) { $0.adopt(moved.entry, as: key, deadline: moved.deadline) }
        note(key, in: target, since: nil, by: Change.Cause(command, isFirst: false))
        return .integer(1)
    }

    /// Removes all keys of a database.
    /// - Complexity: O(1): if they are many, they are freed by ``proceed(_:)``.
    mutating func removeAll(in database: UInt8) {
        // One that is not there is empty.
        guard database == 0 || database < databases.count && databases[Int(database)] != nil else {
            return
        }
        let held = withDatabase(database) { $0.ownStatistics }
        guard held.keys > 0 else { return }
        if sharding == nil || database == 0 { news.note(.replaced, in: database) }
        var removed = Shards(secret, in: allocator)
        if sharding != nil { removed.startSlotIndex() }
        changeDatabase(database) { swap(&removed, &$0.shards) }
        // Little goes at once: else what waits could grow faster than it is freed.
        if held.allocatedBytes > Self.bytesFreedAtOnce || removed.isCaptured
            || !removed.removedNodes.isEmpty
        {
            // The pause that this causes is where earlier removals are freed.
            if !remains.isEmpty { lookups.handledBytes &+= held.allocatedBytes }
            remains.append(RemovedShards(removed))
        }
    }

    /// Lets two databases have each other's keys.
    mutating func swapDatabases(_ one: UInt8, _ other: UInt8) {
        guard one != other else { return }
        var shards = Shards(secret, in: allocator)
        for number in [one, other, one] { changeDatabase(number) { swap(&shards, &$0.shards) } }
        // Else a key might be taken for another that the same entry has changed.
        for number in [one, other] {
            changeDatabase(number) { $0.swappedAt = $0.index }
            news.note(.replaced, in: number)
        }
    }

    /// The databases that clients can use.
    var visibleDatabases: Range<UInt8> { 0..<(sharding == nil ? UInt8(Self.databaseCount) : 1) }

    /// What each database holds that holds anything, by number.
    package var keyspace: [(database: Int, keys: Int, keysWithDeadline: Int)] {
        visibleDatabases.compactMap { number in
            withDatabase(number) { store in
                let count = store.count
                return count == 0
                    ? nil : (Int(number), count, store.ownStatistics.keysWithDeadline)
            }
        }
    }
}

/// Work for another database than 0.
private struct WorkElsewhere: LongWork {
    let database: UInt8
    var work: any LongWork

    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool {
        store.withDatabase(database) { work.isReady(for: steps, in: $0) }
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        store.changeDatabase(database) { work.proceed(&steps, on: &$0) }
    }
}

extension CommandCall {
    /// The same call for whoever is database 0.
    fileprivate var inDatabase0: CommandCall {
        var command = command
        command.database = 0
        var call = CommandCall(command, arguments, now: now)
        call.isRedis8 = isRedis8
        call.hasBoundaryFixes = hasBoundaryFixes
        call.isLogged = isLogged
        call.isInTransaction = isInTransaction
        call.turn = turn
        return call
    }
}
