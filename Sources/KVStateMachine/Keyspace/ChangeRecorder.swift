// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Long work that notes in the end what has become of its keys, which are those of the database that it is done on.
struct NotedWork: LongWork {
    private var work: any LongWork
    private let command: CommandID
    private let keys: [(bytes: [UInt8], before: UInt64?)]

    init(_ work: any LongWork, of command: CommandID, on keys: [(key: Key, before: UInt64?)]) {
        self.work = work
        self.command = command
        self.keys = keys.map { unsafe (Array($0.key.bytes.buffer), $0.before) }
    }

    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool {
        work.isReady(for: steps, in: store)
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        guard let reply = work.proceed(&steps, on: &store) else { return nil }
        for (bytes, before) in keys {
            unsafe bytes.withUnsafeBytes {
                store.note(
                    unsafe Key(ByteView($0)), in: 0, since: before, by: Change.Cause(command))
            }
        }
        return reply
    }
}

extension KVStore {
    /// Carries out a command that writes, and notes what becomes of its keys: so no command has to know that somebody
    /// watches.
    @inline(__always)
    mutating func carryOut(
        _ call: inout CommandCall, noting write: CommandSpec.Write
    ) throws(KVError) -> KVReply {
        guard call.command.database == 0, call.command.spec.keys.isOne else {
            return try carryOut(&call, notingAll: write)
        }
        return try change(call.firstKey(), notedAs: call.command) { store throws(KVError) in
            try write(&store, &call)
        }
    }

    /// Calls `body`, which changes one key at most, and notes what becomes of that.
    @inline(__always)
    mutating func change(
        _ key: Key, notedAs command: CommandID,
        _ body: (inout KVStore) throws(KVError) -> KVReply
    ) throws(KVError) -> KVReply {
        // The sum over a shard's keys tells whether the one has changed.
        let (digest, expired) = (shards[key.hash].digest, expiredHere)
        let reply = try body(&self)
        guard shards[key.hash].digest != digest else { return reply }
        if let entry = shards[key.hash].entry(ofChanged: key, at: now) {
            news.note(.set, key.bytes, entry, in: number, by: Change.Cause(command))
        } else if expiredHere == expired {
            news.note(.deleted, key.bytes, in: number, by: Change.Cause(command))
        }
        return reply
    }

    /// The same for any command: its keys are looked up once more before and behind it.
    private mutating func carryOut(
        _ call: inout CommandCall, notingAll write: CommandSpec.Write
    ) throws(KVError) -> KVReply {
        let keys = marks(of: call)
        let reply = try write(&self, &call)
        for (place, (key, before)) in keys.enumerated() {
            let cause = Change.Cause(call.command, isFirst: place == 0)
            note(key, in: call.command.database, since: before, by: cause)
        }
        return reply
    }

    /// The keys of a command, and what tells their present states from others.
    func marks(of call: CommandCall) -> [(key: Key, before: UInt64?)] {
        // Watchers resume by the number of a change within its entry, so all members have to note the same changes.
        guard !semantics.isLegacy else { return marksOfArguments(call) }
        let spec = call.command.spec
        if spec.notesOwnChanges { return [] }
        let marks = marksOfArguments(call)
        // A list that is rotated is popped and pushed. Any other key changes once, however often it is named.
        guard marks.count > 1, spec.group != .list || spec.keys.last != 2 else { return marks }
        var seen: Set<[UInt8]> = []
        return marks.filter { seen.insert($0.key.bytes.bytes).inserted }
    }

    private func marksOfArguments(_ call: CommandCall) -> [(key: Key, before: UInt64?)] {
        let positions = call.command.spec.keys
        var rest = call
        var keys: [(key: Key, before: UInt64?)] = []
        if positions.areInStreams, let request = try? StreamRequest(&rest) {
            return request.streams.map { stream in
                let key = Key(stream.key)
                return (key, mark(of: key, in: call.command.database))
            }
        }
        if positions.areNotedApart { return [] }
        var place = 0
        while positions.step > 0, !rest.isEmpty {
            place += 1
            let argument = rest.next()
            guard positions.contains(place) else { continue }
            let key = Key(argument)
            keys.append((key, mark(of: key, in: call.command.database)))
        }
        return keys
    }

    /// What tells the present state of a key from others; nil if it has none.
    func mark(of key: Key, in database: UInt8) -> UInt64? {
        withDatabase(database) {
            $0.peek(key, at: now)?.stateDigest(key.hash)
        }
    }

    /// Notes what has become of a key, if it has another state.
    func note(_ key: Key, in database: UInt8, since before: UInt64?, by cause: Change.Cause) {
        withDatabase(database) { store in
            let entry = store.peek(key, at: now)
            guard entry?.stateDigest(key.hash) != before else { return }
            news.note(
                entry == nil ? .deleted : .set, key.bytes, entry, in: store.number, by: cause)
        }
    }

    /// Shows keys as they are, in the order of their places, until `body` has seen enough.
    /// - Parameters:
    ///   - start: The beginning, or what the last part has returned.
    ///   - prefix: Only the keys that begin with it come with their values.
    /// - Returns: Where to go on; nil if that was all.
    package borrowing func showKeys(
        from start: KeyCursor, in database: UInt8, prefix: [UInt8] = [], _ body: (Change) -> Bool
    ) -> KeyCursor? {
        withDatabase(database) { store in
            let start = start.place
            var next: KeyCursor?
            var last: KeyPlace?
            var isEnough = false
            store.visitEntries(from: start) { place, entry in
                // Keys at the same place come together.
                if isEnough, place != last {
                    next = KeyCursor(place: place, secret: secret)
                    return false
                }
                last = place
                guard !entry.isDue(at: now) else { return true }
                let hasValue: Bool = unsafe entry.key.buffer.starts(with: prefix)
                isEnough = !body(Change(entry, in: database, hasValue: hasValue))
                return true
            }
            return next
        }
    }
}

/// How far ``KVStore/showKeys(from:in:_:)`` has come.
package struct KeyCursor {
    fileprivate var place = KeyPlace(rawValue: 0)
    fileprivate var secret = PlaceSecret.none

    fileprivate init(place: KeyPlace, secret: PlaceSecret) {
        self.place = place
        self.secret = secret
    }

    /// Before all keys.
    package init() {}

    /// Whether a key comes before what is still to be shown.
    package func hasPassed(_ key: [UInt8]) -> Bool {
        unsafe key.withUnsafeBytes { unsafe secret.place(of: Key(ByteView($0))) } < place
    }
}
