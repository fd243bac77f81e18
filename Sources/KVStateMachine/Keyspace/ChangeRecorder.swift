// SPDX-License-Identifier: Apache-2.0

/// Turns the writes of the ``WriteHook`` into the ``Change`` records that watchers, notifications and tracking read.
///
/// A command may write a key many times, and yields one record for it. Watchers resume by the number of a record within its
/// entry, so all members have to produce the same records in the same order.
struct ChangeRecorder {
    private let news: News
    private var written: WrittenKeys = WrittenKeys()
    private(set) var isTracking: Bool = false

    init(_ news: News) { self.news = news }

    var isWatched: Bool { unsafe news.isWatched }

    /// - Returns: Whether ``didChange(_:to:in:_:)`` has to follow.
    mutating func willChange(
        _ key: Key, from entry: Entry?, in keyspace: borrowing Keyspace, _ cause: WriteCause
    ) -> Bool {
        let database: UInt8 = keyspace.number
        switch cause {
        case .command:
            guard isTracking else { break }
            written.add(
                key.bytes, at: keyspace.secret.place(of: key), in: database,
                WrittenKeys.OldState(digest: entry?.stateDigest(key.hash), type: entry?.typeNumber))
        case .expiry: news.note(.expired, key.bytes, in: database)
        case .fieldExpiry(removesKey: true):
            news.note(.expired, key.bytes, in: database, by: .fieldExpiry)
        case .eviction(let command):
            news.note(.deleted, key.bytes, in: database, by: Change.Cause(command))
        case .fieldExpiry(removesKey: false), .slotArrival: return isWatched
        // The key lives on in another group.
        case .slotDeparture: break
        }
        return false
    }

    func didChange(_ key: Key, to entry: Entry?, in database: UInt8, _ cause: WriteCause) {
        switch cause {
        case .fieldExpiry(removesKey: false):
            news.note(.set, key.bytes, entry, in: database, by: .fieldExpiry)
        // Record each arrived key. A watcher's initial sync may have missed it, by reading the source group after the
        // move and this group before it.
        case .slotArrival: if let entry { news.note(.set, key.bytes, entry, in: database) }
        case .command, .expiry, .fieldExpiry(removesKey: true), .eviction, .slotDeparture: break
        }
    }

    func didReplaceKeys(in database: UInt8) { news.note(.replaced, in: database) }

    mutating func beginTracking() {
        written.removeAll()
        isTracking = true
        news.hint = EventHint()
        if !news.streamsWithNewConsumer.isEmpty { news.streamsWithNewConsumer = [] }
    }

    mutating func endTracking(
        _ keys: NamedKeys, in keyspace: borrowing Keyspace,
        by cause: (_ isFirst: Bool) -> Change.Cause
    ) {
        keys.encoded.withView { names in
            var offset: Int = 0
            while offset < names.count, !written.isEmpty {
                let isFirst: Bool = offset == 0
                let length: Int = Int(names.load(UInt32.self, at: offset))
                let key: Key = Key(names.view(at: offset + CommandCall.lengthBytes, count: length))
                offset += CommandCall.lengthBytes + length
                let place: KeyPlace = keyspace.secret.place(of: key)
                guard
                    let before = written.take(
                        key.bytes, at: place, in: keyspace.number, keeps: keys.mayRepeat)
                else { continue }
                let hasNewConsumer: Bool =
                    !news.streamsWithNewConsumer.isEmpty
                    && news.streamsWithNewConsumer.contains(key.bytes.bytes)
                let variant: EventVariant = hasNewConsumer ? .createdConsumer : news.hint.variant
                record(key, from: before, in: keyspace, by: cause(isFirst).with(variant))
            }
        }
        written.removeAll()
        isTracking = false
    }

    private func record(
        _ key: Key, from old: WrittenKeys.OldState, in keyspace: borrowing Keyspace,
        by cause: Change.Cause
    ) {
        guard let entry = keyspace.peek(key) else {
            if old.digest != nil { news.note(.deleted, key.bytes, in: keyspace.number, by: cause) }
            return
        }
        let cause: Change.Cause = cause.with(
            cause.variant,
            old.type == nil ? .missing : old.type == entry.typeNumber ? .sameType : .otherType)
        if entry.stateDigest(key.hash) != old.digest {
            news.note(.set, key.bytes, entry, in: keyspace.number, by: cause)
        } else if news.hint.isUnconditional || cause.command?.spec.events.replacement != .updates {
            news.noteUnchanged(entry, in: keyspace.number, by: cause)
        }
    }
}

/// The keys whose changes are recorded when a command ends, in the order of its arguments.
struct NamedKeys {
    /// The names, each after its length.
    private(set) var encoded: [UInt8] = []
    /// Whether a key that is named twice is recorded twice.
    let mayRepeat: Bool

    init(of call: CommandCall) {
        let (positions, isExact): (KeyPositions, Bool) = (
            call.command.spec.keys, call.semantics.has(.exactChanges)
        )
        // A command that rotates a list names it twice, and has one record for the pop and one for the push.
        mayRepeat = !isExact || positions.last == 2 && call.command.spec.group == .list
        if positions.areNotedApart { return }
        if let feature = call.command.spec.recordsOwnChangesFrom, call.semantics.has(feature) {
            return
        }
        var rest: CommandCall = call
        rest.position = 0
        if positions.areInStreams, let request = try? StreamRequest(&rest) {
            for stream in request.streams { append(stream.key) }
        }
        var index: Int = 0
        while positions.step > 0, !rest.isEmpty, positions.last < 0 || index < positions.last {
            index += 1
            let argument: ByteView = rest.next()
            if positions.contains(index) { append(argument) }
        }
    }

    var isEmpty: Bool { encoded.isEmpty }

    private mutating func append(_ name: ByteView) {
        if isEmpty { encoded.reserveCapacity(64) }
        unsafe withUnsafeBytes(of: UInt32(name.count).littleEndian) {
            unsafe encoded.append(contentsOf: $0)
        }
        unsafe encoded.append(contentsOf: name.buffer)
    }
}

extension Keyspace {
    /// Executes a write that needs no pause, and records its changes, so that no command has to know of watchers.
    @inline(__always)
    mutating func execute(_ write: CommandSpec.Write, _ call: inout CommandCall) throws(KVError)
        -> KVReply
    {
        guard unsafe news.isWatched else { return try write(&self, &call) }
        guard call.command.spec.keys.isOne else { return try executeTracking(write, &call) }
        return try recordingChange(of: call.firstKey(), by: Change.Cause(call.command)) {
            keyspace throws(KVError) in try write(&keyspace, &call)
        }
    }

    @inline(never)
    private mutating func executeTracking(_ write: CommandSpec.Write, _ call: inout CommandCall)
        throws(KVError) -> KVReply
    {
        let (keys, command): (NamedKeys?, CommandID) = (hook.beginCommand(call), call.command)
        defer { hook.endCommand(keys, in: self) { Change.Cause(command, isFirst: $0) } }
        return try write(&self, &call)
    }

    /// Calls `body`, which must change no key but `key`, and records the change of that key.
    ///
    /// The digest of the key's shard tells whether it has changed, which costs less than tracking its writes.
    @inline(__always)
    mutating func recordingChange<Result, Failure>(
        of key: Key, by cause: Change.Cause,
        _ body: (inout Keyspace) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        let (digest, expiredKeys): (UInt64, Int) = (shards[key.hash].digest, expired.keys)
        withStorage { $0[key.hash].trace = WriteTrace() }
        news.hint = EventHint()
        let result: Result = try body(&self)
        let (trace, hint): (WriteTrace, EventHint) = (shards[key.hash].trace, news.hint)
        let isChanged: Bool = shards[key.hash].digest != digest
        guard isChanged || trace.hasStored || hint.isUnconditional, unsafe news.isWatched else {
            return result
        }
        let wasPurged: Bool = expired.keys != expiredKeys
        if let entry = shards[key.hash].entry(ofChanged: key, at: now) {
            let cause: Change.Cause = cause.with(
                hint.variant, trace.oldKey(of: entry, wasPurged: wasPurged))
            if isChanged {
                news.note(.set, key.bytes, entry, in: number, by: cause)
            } else {
                news.noteUnchanged(entry, in: number, by: cause)
            }
        } else if isChanged, !wasPurged {
            news.note(.deleted, key.bytes, in: number, by: cause.with(hint.variant))
        }
        return result
    }

    /// Records the present state of a key that a command has changed.
    func recordChange(of key: Key, by cause: Change.Cause) {
        let entry: Entry? = peek(key)
        news.note(entry == nil ? .deleted : .set, key.bytes, entry, in: number, by: cause)
    }
}
