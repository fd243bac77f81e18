// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Collects what an applied entry has to report to this member's clients, such as changes and Pub/Sub messages.
///
/// It is not replicated state. It is a class so that callers that only borrow the store can drain it.
package final class News {
    /// The change records of one log entry, or one part of them if there are many.
    package struct Changes {
        /// The encoded records, which ``Change`` decodes.
        package var bytes: [UInt8]
        /// The numbers of these records within the log entry, counted from 0.
        package let numbers: Range<Int>

        /// Only the numbered records, which are the same on all members; nil if there are none.
        package var withoutUnchanged: Changes? {
            numbers.isEmpty
                ? nil : Changes(bytes: Change.removingUnchanged(from: bytes), numbers: numbers)
        }
    }

    /// A published Pub/Sub message.
    package struct Message {
        package let channel: [UInt8]
        package let text: [UInt8]
        /// True for `SPUBLISH`, whose channels have their own namespace.
        package let isSharded: Bool
        /// True if a reply may refer to it, so that the gateway can fill in the number of receivers.
        package let isNumbered: Bool
    }

    package let operations = OperatorNews()

    @safe @exclusivity(unchecked) var messages: PublishedMessages = PublishedMessages()

    // An entry can have any number of commands with many messages or changes. So that its memory stays bounded, the
    // consumer gets what can no longer be undone before the entry ends. It must not access the store through its node.

    /// Gets messages ahead of ``takeMessages()``. Without it, they are lost.
    package var deliverEarly: (([Message], borrowing KVStore) -> Void)?
    /// Gets change records that are about to be dropped, for their keyspace notifications, and ``announcedParts``.
    package var announceEarly: (([UInt8], UInt64) -> Void)?
    /// The number of earlier calls of ``announceEarly``.
    @safe @exclusivity(unchecked) package private(set) var announcedParts: UInt64 = 0

    /// The ACL denials in scripts, each with the user that the script ran as.
    private var refusals: [(user: [UInt8], refusal: Refusal)] = []
    /// The maximum number of denials that are recorded until they are taken. Further ones are dropped.
    private static let mostRefusals = 16

    /// True while a consumer takes the changes after every entry. Otherwise no changes are recorded.
    @exclusivity(unchecked) package var isWatched = false
    /// The newest change records. They follow the parts in ``filled``.
    @exclusivity(unchecked) private var changes = ByteWriter()
    /// The numbers of the records in `changes` within the log entry, counted from 0.
    @exclusivity(unchecked) private var numbers = 0..<0
    private var filled = Queue<Changes>()
    /// The bytes of the records of the kind ``Change/Kind/unchanged``.
    @safe @exclusivity(unchecked) private var unchangedBytes: Int = 0
    /// The mark of the open ``Savepoint``.
    @safe @exclusivity(unchecked) private var openMark: Mark?

    /// What the running command has reported for its keyspace notifications.
    @safe @exclusivity(unchecked) var hint: EventHint = EventHint()
    /// The streams in which the running command has created a consumer. The set is never iterated.
    @safe @exclusivity(unchecked) var streamsWithNewConsumer: Set<[UInt8]> = []
    /// True while a consumer takes the ``changedGroups`` after every entry.
    @safe @exclusivity(unchecked) package var recordsGroups: Bool = false
    package var changedGroups: ChangedGroups = ChangedGroups()
    /// Tells whether a client listens to keyspace notifications.
    package var hasEventListeners: () -> Bool = { false }
    /// The cached result of `hasEventListeners` for the current entry; nil until a command needs it.
    @safe @exclusivity(unchecked) private var recordsUnchanged: Bool?

    /// True while the commands of each entry are recorded in a ``CommandTrace``.
    @exclusivity(unchecked) package var isTracing = false
    private var trace = CommandTrace()

    /// Call this before a command of the log runs.
    @inline(__always)
    func begin(_ command: borrowing KVCommand) { if unsafe isTracing { addToTrace(command) } }

    @inline(never)
    private func addToTrace(_ command: borrowing KVCommand) {
        command.withCall(at: 0) { trace.begin($0, firstChange: unsafe numbers.upperBound) }
    }

    /// Call this when a script calls a command that reads.
    func noteScriptRead(_ command: CommandID, _ words: @autoclosure () -> [[UInt8]]) {
        if unsafe isTracing { trace.addScriptRead(command, words()) }
    }

    /// Takes the trace of the entry that was applied last.
    package func takeTrace() -> CommandTrace {
        defer { trace = CommandTrace() }
        return trace
    }

    /// The amount of messages and changes that had been recorded at a ``Savepoint``.
    private struct Mark {
        let publisher: CommandPosition
        let messages: PublishedMessages.Tally
        let partCount: Int
        let byteCount: Int
        let numbers: Range<Int>
    }

    /// Begins the messages and changes that may be withdrawn.
    func mark(for publisher: CommandPosition) {
        if filled.count > Self.mostParts { announceAndForget() }
        openMark = unsafe Mark(
            publisher: publisher, messages: messages.tally(of: publisher), partCount: filled.count,
            byteCount: changes.bytes.count, numbers: numbers)
    }

    /// Keeps or withdraws the messages and the changes that follow the mark.
    func endMark(withdrawing: Bool) {
        guard let mark = openMark.take(), withdrawing else { return }
        messages.withdraw(
            after: mark.messages.count, bytes: mark.messages.bytes, of: mark.publisher)
        removeChanges(after: mark)
    }

    private func removeChanges(after mark: Mark) {
        if filled.count > mark.partCount {
            unsafe changes.bytes = filled[mark.partCount].bytes
            filled.removeLast(filled.count - mark.partCount)
        }
        unsafe changes.bytes.removeLast(changes.bytes.count - mark.byteCount)
        unsafe numbers = mark.numbers
    }

    /// Takes the messages of the entry that was applied last.
    package func takeMessages() -> [Message] { messages.take() }

    func note(_ refusal: Refusal, of user: User) {
        if refusals.count < Self.mostRefusals { refusals.append((user.name, refusal)) }
    }

    /// Takes the ACL denials in scripts that were recorded since the last call.
    package func takeRefusals() -> [(user: [UInt8], refusal: Refusal)] {
        guard !refusals.isEmpty else { return [] }
        defer { refusals = [] }
        return refusals
    }

    /// Notes that slots have arrived; see ``Change/arrival``.
    func noteArrival(from source: GroupNumber, releasedAt index: UInt64) {
        var writer: ByteWriter = ByteWriter()
        writer.write(source)
        writer.write(index)
        unsafe writer.bytes.withUnsafeBytes { note(.arrived, unsafe ByteView($0), in: 0) }
    }

    /// Records a change to a key or a database, if the store is watched.
    /// - Parameters:
    ///   - entry: The key's new entry; nil if the key no longer exists.
    ///   - cause: The command or event that made the change.
    func note(
        _ kind: Change.Kind, _ key: ByteView? = nil, _ entry: Entry? = nil, in database: UInt8,
        by cause: Change.Cause = .time
    ) {
        guard unsafe isWatched else { return }

        let value = entry.flatMap {
            $0.isString && $0.valueLength <= Change.mostValueBytes ? $0.value : nil
        }
        let deadline = entry.map { $0.hasDeadline ? $0.deadline : .max } ?? .max
        append(kind, key, value, deadline, in: database, by: cause)
    }

    /// Notes the events of a command that has left a key as it was, if a client listens.
    ///
    /// These records differ between members. So they have no number, and their total size is capped low enough that it
    /// never decides whether a watcher can resume.
    @inline(never)
    func noteUnchanged(_ entry: Entry, in database: UInt8, by cause: Change.Cause) {
        noteUnchanged(entry.key, entry.hasDeadline ? entry.deadline : .max, in: database, by: cause)
    }

    private func noteUnchanged(
        _ key: ByteView, _ deadline: Int64, in database: UInt8, by cause: Change.Cause
    ) {
        if recordsUnchanged == nil { recordsUnchanged = hasEventListeners() }
        guard recordsUnchanged == true, unchangedBytes < Self.mostParts / 4 * Self.partBytes else {
            return
        }
        unchangedBytes += Self.overhead + key.count
        append(
            .unchanged, key, nil, deadline, in: database,
            by: cause)
        unsafe numbers = numbers.lowerBound..<numbers.upperBound - 1
    }

    /// Call this once after each entry. Returns whether its changes may have records of the kind ``Change/Kind/unchanged``.
    package func takeHasUnchanged() -> Bool { recordsUnchanged.take() == true }

    /// Notes a change that a transaction has made to the copy of a key.
    func note(_ event: KeyResult.Event, of key: ByteView, in database: UInt8) {
        guard unsafe isWatched else { return }
        if recordsGroups, event.cause.concernsOneGroup {
            changedGroups.add(nil, of: key, in: database)
        }
        guard event.kind != .unchanged else {
            return noteUnchanged(key, event.deadline ?? .max, in: database, by: event.cause)
        }
        (event.value ?? []).withView {
            append(
                event.kind, key, event.value == nil ? nil : $0, event.deadline ?? .max,
                in: database,
                by: event.cause)
        }
    }

    @inline(__always)
    private func append(
        _ kind: Change.Kind, _ key: ByteView?, _ value: ByteView?, _ deadline: Int64,
        in database: UInt8, by cause: Change.Cause
    ) {
        if unsafe changes.bytes.count >= Self.partBytes { beginPart() }
        unsafe numbers = numbers.lowerBound..<numbers.upperBound + 1
        let keyCount = key?.count ?? 0
        unsafe changes.write(upTo: Self.overhead + keyCount + (value?.count ?? 0)) { free in
            unsafe free.storeBytes(of: kind.rawValue, as: UInt8.self)
            unsafe free.storeBytes(of: database, toByteOffset: 1, as: UInt8.self)
            unsafe free.storeBytes(of: value == nil ? 0 : 1, toByteOffset: 2, as: UInt8.self)
            unsafe free.storeBytes(of: deadline.littleEndian, toByteOffset: 3, as: Int64.self)
            unsafe free.storeBytes(
                of: cause.rawValue.littleEndian, toByteOffset: 3 + 8, as: UInt16.self)
            let end = unsafe Self.write(key, to: free, at: 3 + 8 + 2)
            return unsafe Self.write(value, to: free, at: end)
        }
    }

    @inline(__always)
    private static func write(
        _ bytes: ByteView?, to free: UnsafeMutableRawBufferPointer, at start: Int
    ) -> Int {
        unsafe free.storeBytes(of: 0, toByteOffset: start, as: UInt32.self)
        guard let bytes else { return start + CommandCall.lengthBytes }
        return unsafe CommandCall.write(bytes.buffer, to: free, at: start)
    }

    /// The size of a record in bytes, excluding its key and value.
    private static let overhead = 3 + 8 + 2 + 2 * CommandCall.lengthBytes

    /// The size at which a new part begins. A command may change millions of keys, and growing a single buffer would be
    /// slow.
    private static let partBytes = 256 << 10
    /// The maximum number of parts after a mark, and of those before it. It is more than any consumer retains.
    private static let mostParts = 256

    private func beginPart() {
        unsafe filled.append(Changes(bytes: takeBytes(), numbers: numbers))
        unsafe numbers = numbers.upperBound..<numbers.upperBound
        guard filled.count - (openMark?.partCount ?? 0) > Self.mostParts else { return }
        guard let openMark else { return announceAndForget() }
        // These changes may yet be undone, so they cannot be announced.
        removeChanges(after: openMark)
        noteLoss()
    }

    /// Passes the recorded changes on for their keyspace notifications, and drops them.
    @inline(never)
    private func announceAndForget() {
        while let part = takeChanges() {
            announceEarly?(part.bytes, announcedParts)
            announcedParts += 1
        }
        unsafe numbers = 0..<0
        unchangedBytes = 0
        noteLoss()
    }

    /// Marks every database as replaced, so that watchers resynchronize.
    private func noteLoss() {
        for database in 0..<KVStore.databaseCount { note(.replaced, in: UInt8(database)) }
    }

    /// Takes the changes of the entry that was applied last, or the next part of them.
    /// - Returns: nil if no changes are left.
    package func takeChanges() -> Changes? {
        if let part = filled.popFirst() { return part }
        guard unsafe !changes.bytes.isEmpty else { return nil }
        let taken = unsafe Changes(bytes: takeBytes(), numbers: numbers)
        unsafe numbers = 0..<0
        unchangedBytes = 0
        return taken
    }

    /// Takes the current records as a copy without spare capacity, because the caller may keep it for a long time.
    private func takeBytes() -> [UInt8] {
        // `Array(changes.bytes)` would share the storage, with its spare capacity.
        let taken = unsafe changes.bytes.withUnsafeBytes { unsafe Array($0) }
        unsafe changes.bytes.removeAll(keepingCapacity: true)
        return taken
    }
}
