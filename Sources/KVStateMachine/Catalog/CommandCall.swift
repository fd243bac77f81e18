// SPDX-License-Identifier: Apache-2.0

/// A command that is being checked or carried out: its arguments, taken one after the other, and the time it is.
///
/// The arguments lie in somebody else's memory: a call, and what it gives, must not be kept.
package struct CommandCall {
    /// What is called.
    private(set) var command: CommandID
    /// The cluster time in milliseconds: that of the entry, or what a member takes it to be, which may be later.
    let now: Int64
    let arguments: ByteView
    /// The store's ``ClockSetting/lead``; set only when a write is executed.
    var lead: Int64 = 0
    /// Where in the arguments the next one is.
    var position = 0
    /// Whether it comes from the log: then it does the same on all members.
    var isLogged = true
    /// The rules of the machine version under which it is applied.
    var semantics: Semantics = .current
    /// Whether it is one of the commands of a transaction that writes.
    var isInTransaction = false
    /// Which of its script's commands it is, from 1 on; 0 if it is none's: random choices differ.
    var turn: UInt32 = 0
    /// That of the first argument, if it was asked for.
    private var firstHash: KeyHash?

    /// The bytes of an argument's length, which stands before it.
    static let lengthBytes = 4

    /// Writes an argument behind its length.
    /// - Returns: Where the next one begins.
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
            // Most keys: two words, which may overlap, take less time than a call.
            let first = unsafe source.loadUnaligned(as: UInt64.self)
            let last = unsafe source.loadUnaligned(fromByteOffset: count - 8, as: UInt64.self)
            unsafe target.storeBytes(of: first, toByteOffset: 4, as: UInt64.self)
            unsafe target.storeBytes(of: last, toByteOffset: count - 4, as: UInt64.self)
        } else {
            unsafe (target + 4).copyMemory(from: source, byteCount: count)
        }
        return end
    }

    /// - Parameter arguments: Each behind its length, the name not included; as ``KVCommand`` writes them.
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

    /// Takes the next argument; there is one.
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

    /// The first argument, which is a key, without taking it; who takes it later need not hash it again.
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

    /// Whether at least so many arguments are left. Unlike ``count``, it does not look at the others.
    func has(_ wanted: Int) -> Bool {
        var rest = self
        for _ in 0..<wanted {
            guard !rest.isEmpty else { return false }
            _ = rest.next()
        }
        return true
    }

    /// Takes the next argument if it is this word, which is in capital letters, in any case.
    mutating func take(_ word: StaticString) -> Bool {
        guard !isEmpty else { return false }
        var rest = self
        guard rest.next().matches(word) else { return false }
        self = rest
        return true
    }

    /// Calls `body` with the part of a call that begins at a place in its arguments, as a call of its own.
    /// - Parameters:
    ///   - start: 0, or where the last part has ended; then where this one ends.
    ///   - steps: How many keys or elements it has at most, each with what belongs to it; fewer if they come with long values.
    func withPart<Result>(
        from start: inout Int, steps: Int, _ semantics: Semantics,
        _ body: (inout CommandCall) -> Result
    ) -> Result {
        let keys = command.spec.keys
        var rest = self
        // Every part of a command about one key begins with that.
        let head = keys.argumentsPerElement == 0 ? 0 : headEnd(semantics)
        rest.position = max(start, head)
        let first = rest.position
        // A long head must not be repeated so often that it takes longer than the elements.
        var left = semantics.lacks(.boundedWork) ? steps : max(steps, head / 64)
        while left > 0, !rest.isEmpty {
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

    private func with<Result>(
        _ arguments: ByteView, _ body: (inout CommandCall) -> Result
    ) -> Result {
        var call = CommandCall(command, arguments, now: now)
        call.isLogged = isLogged
        return body(&call)
    }

    /// Where the first element is: behind the key, and what says whose elements they are or how to add them.
    private func headEnd(_ semantics: Semantics) -> Int {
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

    /// What is copied in the time of a step.
    static let bytesPerStep = 4096

    /// Whether these are arguments that the door lets in: see ``KVCommand/encode(_:count:extent:at:version:to:argument:)``.
    func isSound() -> Bool {
        var at = 0
        var count = 0
        while at < arguments.count {
            guard arguments.count - at >= Self.lengthBytes else { return false }
            let length = Int(arguments.load(UInt32.self, at: at))
            at += Self.lengthBytes
            count += 1
            guard length <= arguments.count - at,
                length <= KVStore.maximumKeyBytes || command.limit(ofArgument: count) >= length
            else { return false }
            at += length
        }
        // Its commands say for themselves whose keys they are about.
        if command.kind == .transaction { return command.database == 0 && isSoundTransaction() }
        let step = command.spec.keys.step
        return command.spec.wordCounts.contains(count + 1)
            && (step < 2 || count.isMultiple(of: step))
    }

    /// The command as one would type it, long words cut short: to be read, not parsed.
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
