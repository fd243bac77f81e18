// SPDX-License-Identifier: Apache-2.0

public import Raft
internal import SwiftRaftLua

/// A command for a ``KVStore``: its number and its arguments, as a client sent them.
///
/// ```swift
/// try KVCommand("SET", "greeting", "hello", "EX", "60")
/// ```
///
/// It copies nothing, and so keeps the whole buffer that it was decoded from alive.
public struct KVCommand: Sendable {
    /// The encoded command: two bytes for the database and the number, then each argument after a four-byte length.
    private var reader: ByteReader

    /// Decoded on each access. Storing it would make a command too large for registers, so every call would copy it.
    private var command: CommandID {
        @inline(__always) get {
            let number = withView { $0.load(UInt16.self, at: 0) }
            guard let command = CommandID(logged: number) else {
                preconditionFailure("command number \(number) has passed the door")
            }
            return command
        }
    }

    static let numberBytes = 2

    /// The size of the encoded command.
    var byteCount: Int { reader.remaining }

    /// True if an argument may be a long value.
    var mayHaveLongValues: Bool { byteCount > LongValues.threshold }

    /// True if the command is a read. It is false for a transaction, even a read-only one.
    var isRead: Bool { command.kind == .read }

    var isTransaction: Bool { command.kind == .transaction }

    /// True if the reply may contain text from a script.
    var isScripting: Bool { command.isScripting }

    /// Creates a command from its words, as you would type them.
    /// - Throws: The error that a client would receive for these words.
    public init(_ words: String...) throws(KVError) { try self.init(words.map { Array($0.utf8) }) }

    /// Creates a command from its name and its arguments.
    /// - Parameter database: The database in which the command runs, from 0 to 15.
    /// - Throws: The error that a client would receive for these words.
    public init(_ words: [[UInt8]], database: UInt8 = 0) throws(KVError) {
        guard database < KVStore.databaseCount else { throw .noDatabase }
        guard var command = CommandID(named: words.first ?? []),
            command.kind == .read || command.kind == .write,
            command.spec.number != SlotEnvelope.number
        else {
            throw KVError("ERR unknown command")
        }
        command.database = database
        guard command.spec.wordCounts.contains(words.count) else { throw .wrongArity(command) }
        try self.init(command, words)
    }

    /// Creates a store command from its words. The caller has checked the arity.
    init(_ command: CommandID, _ words: [[UInt8]], version: MachineVersion? = nil) throws(KVError) {
        var writer = ByteWriter()
        _ = try Self.encode(
            command, Array(words.dropFirst()), at: 0, version: version, to: &writer)
        reader = ByteReader(writer.bytes)
    }

    /// Creates a store command from the words of a script's call. The caller has checked the arity.
    init(_ command: CommandID, _ words: LuaWords, version: MachineVersion) throws(KVError) {
        let extent: Int = words.byteCount + CommandCall.lengthBytes * words.count
        var writer: ByteWriter = ByteWriter(capacity: Self.numberBytes + extent)
        _ = try unsafe words.withUnsafeWords {
            (word: (Int) -> UnsafeRawBufferPointer) throws(KVError) in
            try unsafe Self.encode(
                command, count: words.count, extent: extent, at: 0, version: version, to: &writer,
                argument: word)
        }
        reader = ByteReader(writer.bytes)
    }

    /// Encodes a command whose arguments are arrays. See ``encode(_:count:extent:at:version:to:argument:)``.
    package static func encode(
        _ command: CommandID, _ arguments: [[UInt8]], at now: Int64, version: MachineVersion? = nil,
        to writer: inout ByteWriter
    ) throws(KVError) -> CommandSpec.AnswerSize {
        var bytes: [UInt8] = []
        var ends = [0]
        for argument in arguments {
            bytes += argument
            ends.append(bytes.count)
        }
        let result = unsafe bytes.withUnsafeBytes { bytes in
            Result { () throws(KVError) in
                try unsafe encode(
                    command, count: arguments.count + 1,
                    extent: bytes.count + CommandCall.lengthBytes * arguments.count, at: now,
                    version: version, to: &writer
                ) {
                    unsafe UnsafeRawBufferPointer(rebasing: bytes[ends[$0 - 1]..<ends[$0]])
                }
            }
        }
        return try result.get()
    }

    /// Copies a call that has been checked.
    init(copying call: CommandCall) {
        var writer: ByteWriter = ByteWriter(capacity: Self.numberBytes + call.arguments.count)
        writer.write(call.command.logged)
        unsafe writer.write(raw: call.arguments.buffer)
        reader = ByteReader(writer.bytes)
    }

    /// Wraps bytes that are known to be a command.
    init(checked reader: ByteReader) { self.reader = reader }

    /// The same command with the name of its user: see ``CommandID/needsCaller``.
    func adding(caller: User) -> KVCommand {
        var (id, writer): (CommandID, ByteWriter) = (command, ByteWriter())
        id.hasCaller = true
        write(to: &writer)
        writer.overwrite(id.logged, at: 0)
        writer.write(counted: caller.name)
        return KVCommand(checked: ByteReader(writer.bytes))
    }

    /// The decoded slot envelope; nil unless the command is `KV.SLOT`.
    var envelope: SlotEnvelope? {
        var rest: ByteReader = reader
        guard (try? rest.read(UInt16.self)) == SlotEnvelope.number else { return nil }
        return try? SlotEnvelope(from: &rest)
    }

    /// Replaces an envelope by its contents, and returns its header.
    @inline(__always)
    mutating func removeEnvelope() -> (route: SlotRoute, identity: RetryIdentity, chain: UInt64)? {
        if let (route, chain) = withView(SlotEnvelope.usualHead) {
            _ = try? reader.skip(SlotEnvelope.usualHeadBytes)
            return (route, .none, chain)
        }
        guard let envelope else { return nil }
        reader = envelope.contents
        return (envelope.route, envelope.identity, envelope.chain)
    }

    /// A checksum of the command's bytes, which is never 0.
    var digest: UInt64 { withView { ValueDigest($0).rawValue | 1 } }

    /// Creates the single log command that represents a transaction.
    package init(_ transaction: Transaction) {
        var writer = ByteWriter()
        transaction.write(to: &writer)
        reader = ByteReader(writer.bytes)
    }

    /// Validates a command, and encodes it for the log directly from the buffers that its arguments arrived in.
    ///
    /// Everything that applying relies on is checked here, on the member that received the command from the client.
    /// - Parameters:
    ///   - count: The number of words, including the name. The caller has checked the arity.
    ///   - extent: An upper bound on the total size of the words, each with a 32-bit length prefix.
    ///   - now: The cluster time in milliseconds.
    ///   - version: For a call by a script, the machine version whose rules apply; nil for the newest rules.
    ///   - writer: Receives the command. If the command is refused, the writer may be left with invalid bytes.
    ///   - argument: Returns the word at an index from 1 on.
    /// - Throws: The error to send to the client.
    package static func encode(
        _ command: CommandID, count: Int, extent: Int, at now: Int64,
        version: MachineVersion? = nil,
        to writer: inout ByteWriter,
        argument: (Int) -> UnsafeRawBufferPointer
    ) throws(KVError) -> CommandSpec.AnswerSize {
        let argumentsPerKey = command.spec.keys.step
        guard argumentsPerKey < 2 || (count - 1).isMultiple(of: argumentsPerKey) else {
            throw .wrongArity(command)
        }
        let start = writer.bytes.count
        var semantics: Semantics { version.map(Semantics.init) ?? .current }
        try unsafe writer.write(upTo: numberBytes + extent) { free throws(KVError) in
            unsafe free.storeBytes(of: command.logged.littleEndian, as: UInt16.self)
            var at = numberBytes
            for index in 1..<max(1, count) {
                let bytes = unsafe argument(index)
                if bytes.count > KVStore.maximumKeyBytes {
                    let limit = command.limit(ofArgument: index, semantics)
                    guard bytes.count <= limit else { throw .tooLarge(limit: limit) }
                }
                at = unsafe CommandCall.write(bytes, to: free, at: at)
                guard at <= KVStore.maximumCommandBytes || at <= semantics.maximumCommandBytes
                else { throw semantics.commandTooLarge }
            }
            return at
        }
        guard let check = command.spec.action.check else {
            preconditionFailure("'\(command.name)' holds no words")
        }
        let result = unsafe writer.bytes.withUnsafeBytes { bytes in
            Result { () throws(KVError) in
                let arguments = unsafe ByteView(bytes)[start + numberBytes..<bytes.count]
                var call = CommandCall(command, arguments, now: now)
                if let version { call.follow(version) }
                if count > KVStore.maximumUnslicedArguments { try call.checkArgumentCount() }
                return try check(&call)
            }
        }
        return try result.get()
    }

    /// True if the command must be split into parts of `steps` steps.
    ///
    /// A transaction always counts as long, because a few words in it can be much work.
    @inline(__always)
    func isLong(_ steps: Int) -> Bool {
        let command = command
        return command.isLong(reader.remaining, steps: steps) || command.kind == .transaction
    }

    /// True if the command ``isLong(_:)``, or its arguments have to be prepared.
    @inline(__always)
    func needsSlices(_ steps: Int) -> Bool { isLong(steps) || mayHaveLongValues }

    /// Calls `body` with a call of this command at the time `now`.
    @inline(__always)
    func withCall<Result>(at now: Int64, _ body: (inout CommandCall) -> Result) -> Result {
        unsafe reader.withBytes(in: reader.position + Self.numberBytes..<reader.end) { bytes in
            var call = CommandCall(command, unsafe ByteView(bytes), now: now)
            return body(&call)
        }
    }
}

extension CommandCall {
    /// Checks a script's call as ``KVCommand`` does, and uses its words in place. They must outlive the call.
    ///
    /// Returns nil if the words are long enough to meet a size limit.
    @inline(__always)
    init?(_ command: CommandID, borrowing words: LuaWords, at now: Int64, _ version: MachineVersion)
        throws(KVError)
    {
        guard let buffer = unsafe words.unsafeArguments, buffer.count <= KVStore.maximumKeyBytes,
            let check = command.spec.action.check
        else { return nil }
        let arguments: ByteView = unsafe ByteView(buffer)
        let step: Int = command.spec.keys.step
        guard step < 2 || (words.count - 1).isMultiple(of: step) else { throw .wrongArity(command) }
        var trial: CommandCall = CommandCall(command, arguments, now: 0)
        trial.follow(version)
        _ = try check(&trial)
        self.init(command, arguments, now: now)
    }
}

extension KVCommand: WireCodable {
    /// Decodes a command from all remaining bytes of the reader. It shares the reader's array, and copies nothing.
    /// - Throws: If the command number is unknown, or the arguments are invalid for the command.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        let isUsual: Bool = unsafe reader.withBytes(in: reader.position..<reader.end) { bytes in
            Self.isUsual(unsafe ByteView(bytes))
        }
        if !isUsual { try KVCommand(checked: reader).check() }
        self.reader = reader
        _ = try reader.skip(reader.remaining)
    }

    /// Accepts any valid command, and says what is wrong with an invalid one.
    @inline(never)
    private func check() throws(DecodingFailure) {
        var rest: ByteReader = reader
        let number: UInt16 = try rest.read()
        guard let command = CommandID(logged: number) else {
            throw DecodingFailure("a command, not number \(number)", at: reader.position)
        }
        guard withView({ CommandCall(command, $0[Self.numberBytes..<$0.count], now: 0).isSound() })
        else {
            throw DecodingFailure("arguments of '\(command.name)'", at: rest.position)
        }
        guard command.spec.number == SlotEnvelope.number else { return }
        guard var contents = envelope?.contents, KVCommand(checked: contents).envelope == nil else {
            throw DecodingFailure("one command for a slot", at: reader.position)
        }
        _ = try KVCommand(from: &contents)
    }

    /// True if the bytes are a valid command, by itself or after the header of ``SlotEnvelope/usualHead(of:)``.
    @inline(__always)
    private static func isUsual(_ bytes: ByteView) -> Bool {
        let start: Int = SlotEnvelope.usualHead(of: bytes) == nil ? 0 : SlotEnvelope.usualHeadBytes
        guard bytes.count >= numberBytes,
            let command = CommandID(logged: bytes.load(UInt16.self, at: start)),
            command.spec.number != SlotEnvelope.number
        else { return false }
        return CommandCall(command, bytes[start + numberBytes..<bytes.count], now: 0).isSound()
    }

    /// Writes the command's bytes.
    public func write(to writer: inout ByteWriter) {
        withView { view in unsafe writer.write(raw: view.buffer) }
    }

    @inline(__always)
    private func withView<Result>(_ body: (ByteView) -> Result) -> Result {
        unsafe reader.withBytes(in: reader.position..<reader.end) { bytes in
            body(unsafe ByteView(bytes))
        }
    }
}

extension KVCommand: Hashable {
    /// Whether two commands have the same bytes.
    public static func == (a: KVCommand, b: KVCommand) -> Bool {
        a.withView { left in b.withView { right in left == right } }
    }

    /// Hashes the command's bytes.
    public func hash(into hasher: inout Hasher) {
        withView { view in unsafe hasher.combine(bytes: view.buffer) }
    }
}

extension KVCommand: CustomStringConvertible {
    /// The command as you would type it, with long arguments truncated. It is for display, not for parsing.
    public var description: String { withCall(at: 0) { $0.text } }
}
