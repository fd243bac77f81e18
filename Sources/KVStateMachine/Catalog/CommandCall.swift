// SPDX-License-Identifier: Apache-2.0

/// One invocation of a command: a cursor over its arguments, and the time at which it runs.
///
/// The call only borrows the arguments. Do not keep a call, or the views that it returns.
package struct CommandCall {
    /// The command that is called.
    private(set) var command: CommandID
    /// The cluster time in milliseconds: the log entry's time, or for an unlogged read the member's estimate, which may
    /// be later.
    let now: Int64
    let arguments: ByteView
    /// The store's ``ClockSetting/lead``; set only when a write is executed.
    var lead: Int64 = 0
    /// The byte offset of the next argument in `arguments`.
    var position = 0
    /// True if the call comes from the log, so that it must behave the same on all members.
    var isLogged = true
    /// The rules of the machine version under which it is applied.
    var semantics: Semantics = .current
    /// Whether it is one of the commands of a transaction that writes.
    var isInTransaction = false
    /// The number of this call within its script, counted from 1; 0 outside a script. It varies the seed of random
    /// choices.
    var turn: UInt32 = 0
    /// The hash of the first argument, if `firstKey()` has computed it.
    private var firstHash: KeyHash?

    /// The size of an argument's length prefix in bytes.
    static let lengthBytes = 4

    /// Writes an argument with its length prefix.
    /// - Returns: The offset at which the next argument begins.
    @inlinable @inline(__always)
    package static func write(
        _ argument: UnsafeRawBufferPointer, to free: UnsafeMutableRawBufferPointer, at start: Int
    ) -> Int {
        let count = argument.count
        let end = start + 4 + count
        precondition(end <= free.count, "an argument up to byte \(end) of \(free.count)")
        guard let base = free.baseAddress else { return end }
        let target = unsafe base + start
        let length = UInt32(truncatingIfNeeded: count).littleEndian
        unsafe target.storeBytes(of: length, as: UInt32.self)
        guard let source = argument.baseAddress else { return end }
        if count >= 8, count <= 16 {
            // Most keys have this length. Copying two possibly overlapping words is faster than calling `memcpy`.
            let first = unsafe source.loadUnaligned(as: UInt64.self)
            let last = unsafe source.loadUnaligned(fromByteOffset: count - 8, as: UInt64.self)
            unsafe target.storeBytes(of: first, toByteOffset: 4, as: UInt64.self)
            unsafe target.storeBytes(of: last, toByteOffset: count - 4, as: UInt64.self)
        } else {
            unsafe (target + 4).copyMemory(from: source, byteCount: count)
        }
        return end
    }

    /// - Parameter arguments: The length-prefixed arguments without the name, as ``KVCommand`` encodes them.
    @inline(__always)
    init(_ command: CommandID, _ arguments: ByteView, now: Int64) {
        self.command = command
        self.arguments = arguments
        self.now = now
    }

    /// The same call for the keyspace at another position.
    func moved(to position: UInt8) -> CommandCall {
        var call: CommandCall = self
        call.command.database = position
        return call
    }

    /// Whether all arguments were taken.
    var isEmpty: Bool { position == arguments.count }

    /// Takes the next argument, which must exist.
    @inline(__always)
    mutating func next() -> ByteView {
        assert(WorkProbe.note())
        let length = Int(arguments.load(UInt32.self, at: position))
        let argument = arguments.view(at: position + Self.lengthBytes, count: length)
        position += Self.lengthBytes + length
        return argument
    }

    /// Takes the next argument, which is a key.
    @inline(__always)
    mutating func key() -> Key {
        guard position == 0, let firstHash else { return Key(next()) }
        return Key(bytes: next(), hash: firstHash)
    }

    /// Returns the first argument as a key without taking it. Its hash is cached for a later `key()`.
    @inline(__always)
    mutating func firstKey() -> Key {
        precondition(position == 0, "the first key of a call that is at byte \(position)")
        let key = key()
        (position, firstHash) = (0, key.hash)
        return key
    }

    /// Takes the next argument, which is a number.
    mutating func integer() throws(KVError) -> Int64 {
        guard let number = IntegerText.parse(next()) else { throw .notAnInteger }
        return number
    }

    /// Takes the next argument, which is an integer whose sign gives a direction.
    mutating func signedCount() throws(KVError) -> Int64 {
        let number: Int64 = try integer()
        guard number != .min || semantics.lacks(.redis8Replies) else {
            throw .outOfRange(-Int64.max...Int64.max)
        }
        return number
    }

    /// Takes two arguments that belong together.
    mutating func pair() throws(KVError) -> (ByteView, ByteView) {
        let first = next()
        guard !isEmpty else { throw .wrongArity(command) }
        return (first, next())
    }

    /// How many arguments have not been taken.
    var count: Int {
        var rest = self
        var count = 0
        while !rest.isEmpty {
            _ = rest.next()
            count += 1
        }
        return count
    }

    /// True if at least `wanted` arguments are left. Unlike ``count``, it does not scan the rest.
    func has(_ wanted: Int) -> Bool {
        var rest = self
        for _ in 0..<wanted {
            guard !rest.isEmpty else { return false }
            _ = rest.next()
        }
        return true
    }

    /// Takes the next argument if it equals `word`, ignoring case. `word` must be in uppercase.
    mutating func take(_ word: StaticString) -> Bool {
        guard !isEmpty else { return false }
        var rest = self
        guard rest.next().matches(word) else { return false }
        self = rest
        return true
    }

    /// Calls `body` with the next part of a long command, as a call of its own.
    /// - Parameters:
    ///   - start: 0, or the offset at which the previous part ended. On return, the offset at which this part ends.
    ///   - steps: The maximum number of keys or elements in the part, each with its arguments. Long values reduce it.
    func withPart<Result>(
        from start: inout Int, steps: Int, _ semantics: Semantics,
        _ body: (inout CommandCall) -> Result
    ) -> Result {
        let keys = command.spec.keys
        var rest = self
        // If the command has one key and many elements, every part repeats the head: the key and the options.
        let head = keys.argumentsPerElement == 0 ? 0 : headEnd(semantics)
        rest.position = max(start, head)
        let first = rest.position
        // A long head must not be repeated so often that it takes longer than the elements.
        var left = semantics.lacks(.boundedWork) ? steps : max(steps, head / 64)
        // Only the first part is used in place. It includes a long value among a few short ones, to avoid a copy.
        let reach: Int = head > 0 && start <= head && arguments.isLong ? endOfNearLongValue : 0
        while left > 0 || rest.position < reach, !rest.isEmpty {
            for _ in 0..<max(keys.argumentsPerElement, keys.step) where !rest.isEmpty {
                left -= rest.next().count / Self.bytesPerStep
            }
            left -= 1
        }
        let isWhole = start <= head || head == 0
        let range = (start <= head ? 0 : first)..<rest.position
        start = rest.position
        if isWhole { return with(arguments[range], body) }
        let bytes = unsafe Array(arguments[0..<head].buffer) + Array(arguments[range].buffer)
        return unsafe bytes.withUnsafeBytes { unsafe with(ByteView($0), body) }
    }

    /// The offset after the last long value among the first 1,024 arguments; 0 if there is none.
    private var endOfNearLongValue: Int {
        var (rest, end): (CommandCall, Int) = (self, 0)
        rest.position = 0
        for _ in 0..<1024 where !rest.isEmpty && rest.next().isLong { end = rest.position }
        return end
    }

    /// Calls `body` with a call of the same command that has other arguments.
    func with<Result>(
        _ arguments: ByteView, _ body: (inout CommandCall) -> Result
    ) -> Result {
        var call = CommandCall(command, arguments, now: now)
        call.isLogged = isLogged
        return body(&call)
    }

    /// The offset of the first element. It follows the key, any fixed arguments, and the options of `ZADD`.
    func headEnd(_ semantics: Semantics) -> Int {
        var rest = self
        rest.position = 0
        _ = rest.next()
        for _ in 0..<command.spec.keys.argumentsBefore { _ = rest.next() }
        // Only commands that add members have options. Earlier versions took a member named like one for an option.
        let hasOptions = command.spec.keys.argumentsPerElement > 1 || semantics.lacks(.boundedWork)
        if command.spec.group == .sortedSet, hasOptions { _ = AddOptions(&rest) }
        return rest.position
    }

    /// Refuses a command that would have to process more than ``KVStore/maximumUnslicedArguments`` without a pause.
    @inline(never)
    func checkArgumentCount() throws(KVError) {
        let keys = command.spec.keys
        if keys.areIndependent || command.spec.pausesBetweenArguments || command.isScript { return }
        let end =
            keys.argumentsPerElement > 0 ? headEnd(.current) : arguments.count
        guard with(arguments[0..<end], { $0.count }) <= KVStore.maximumUnslicedArguments else {
            throw .tooManyArguments(command)
        }
    }

    /// The number of bytes that are copied in one step.
    static let bytesPerStep = 4096

    /// True if the arguments have a valid encoding, count and size.
    ///
    /// See ``KVCommand/encode(_:count:extent:at:version:to:argument:)``.
    func isSound() -> Bool {
        var at = 0
        var count = 0
        while at < arguments.count {
            guard arguments.count &- at >= Self.lengthBytes else { return false }
            let length = Int(arguments.load(UInt32.self, at: at))
            at &+= Self.lengthBytes
            count &+= 1
            guard length <= arguments.count &- at,
                length <= KVStore.maximumKeyBytes
                    || command.limit(ofArgument: count, .current) >= length
            else { return false }
            at &+= length
        }
        // Each command in a transaction carries its own database, so the transaction's must be 0.
        if command.kind == .transaction { return command.database == 0 && isSoundTransaction() }
        let step = command.spec.keys.step
        return command.spec.wordCounts.contains(count + 1)
            && (step < 2 || count.isMultiple(of: step))
    }

    /// The command as a user would type it, with long arguments truncated. It is for display, not for parsing.
    var text: String {
        var text = command.name.uppercased()
        var rest = self
        while !rest.isEmpty {
            if command.kind == .transaction {
                switch rest.item() {
                case .watched(let key, _, _): text += " (WATCH \(Self.short(key.bytes)))"
                case .command(let call): text += " (\(call.text))"
                }
            } else {
                text += " " + Self.short(rest.next())
            }
        }
        return text
    }

    private static func short(_ word: ByteView) -> String {
        word[0..<min(word.count, 32)].text + (word.count > 32 ? "…" : "")
    }
}
