// SPDX-License-Identifier: Apache-2.0

/// An error reply to a command.
///
/// An error is a reply like any other: it has an encoding, and it is the same on every member. The command that failed
/// has changed nothing. The texts are those of Redis 7.0, because clients and test suites compare them literally.
/// Replies are stored for retries, so changing a text needs a new machine version.
public struct KVError: Error, Hashable, Sendable {
    /// The message in UTF-8. A `String` would make every reply eight bytes larger.
    package let text: [UInt8]

    /// True if the error comes from a restriction of kvd, so Redis would have run the command. Such an error undoes
    /// its script or transaction.
    ///
    /// It is neither encoded nor compared, so an error equals the one that is decoded from it.
    package let isLimit: Bool

    /// Creates an error.
    /// - Parameter message: An uppercase error code, followed by a sentence.
    public init(_ message: String) {
        // Redis does not have this error code.
        self.init(text: Array(message.utf8), isLimit: message.utf8.starts(with: "TOOLARGE ".utf8))
    }

    /// Creates the error of a limit whose code is not `TOOLARGE`, or of a feature of Redis that kvd lacks.
    package init(limit message: String) { self.init(text: Array(message.utf8), isLimit: true) }

    package init(text: [UInt8], isLimit: Bool = false) {
        (self.text, self.isLimit) = (text, isLimit)
    }

    /// The line that a client receives: an uppercase error code, followed by a sentence.
    public var message: String { String(decoding: text, as: UTF8.self) }

    /// Compares the messages of two errors.
    /// - Parameters:
    ///   - lhs: An error.
    ///   - rhs: Another error.
    public static func == (lhs: KVError, rhs: KVError) -> Bool { lhs.text == rhs.text }

    /// Hashes the message.
    /// - Parameter hasher: The hasher that receives the message.
    public func hash(into hasher: inout Hasher) { hasher.combine(text) }
}

extension KVError {
    /// An argument is unknown to the command, or contradicts another argument.
    package static let syntax = KVError("ERR syntax error")
    /// A value or an argument is not a decimal integer of 64 bits.
    public static let notAnInteger = KVError("ERR value is not an integer or out of range")
    /// The key holds a value of a type that the command does not support.
    package static let wrongType = KVError(
        "WRONGTYPE Operation against a key holding the wrong kind of value")
    /// An argument is not a valid floating-point number.
    static let notAFloat = KVError("ERR value is not a valid float")
    /// There is no such key.
    static let noKey = KVError("ERR no such key")
    /// The result of an increment or decrement does not fit in 64 bits.
    public static let overflow = KVError("ERR increment or decrement would overflow")
    /// The result of a floating-point increment is not finite.
    static let infiniteSum: KVError = KVError("ERR increment would produce NaN or Infinity")
    /// A serialized value is damaged, or has an unsupported format.
    static let badPayload: KVError = KVError("ERR Bad data format")
    /// The cursor of a `SCAN` command is not valid.
    static let invalidCursor = KVError("ERR invalid cursor")
    /// There is no database with that number.
    package static let noDatabase = KVError("ERR DB index is out of range")
    /// The source and the destination of a move or a copy are the same.
    static let sameDatabase = KVError("ERR source and destination objects are the same")
    /// A command has more bytes than ``KVStore/maximumCommandBytes``.
    package static let commandTooLarge: KVError = commandExceeds(KVStore.maximumCommandBytes)
    /// Matching a pattern was aborted, because it needed too many comparisons.
    static let patternTooLong = KVError(
        limit: "ERR pattern is too expensive to match; use a shorter or simpler pattern")
    /// The reply exceeds the limit of ``ReplyBudget``.
    package static let replyTooLarge: KVError = KVError(
        "TOOLARGE reply exceeds the limit of \(KVStore.maximumReplyBytes) bytes; request fewer elements"
    )
    /// A command was executed, but its reply was dropped because the replies of its transaction or script are too
    /// large.
    static let replyGone: KVError = KVError(
        "REPLYGONE the command was executed, but its reply was dropped: the replies of a transaction or script are limited to \(KVStore.maximumReplyBytes) bytes"
    )
    /// The memory limit is reached. The text omits "not executed", because a script may have written before it fails.
    package static let outOfMemory = KVError(
        limit: "OOM command not allowed when used memory > 'maxmemory'")

    /// A logged read has no memory for its reply, because the value grew between proposing and applying the read.
    package static let noRoomForAnswer = KVError(
        limit: "BUSY not enough memory for the reply, try again later; not executed")

    package static func commandExceeds(_ limit: Int) -> KVError {
        KVError(
            "TOOLARGE command exceeds the limit of \(limit) bytes; split it into smaller commands"
        )
    }

    /// A key or another argument exceeds its size limit.
    package static func tooLarge(limit: Int) -> KVError {
        KVError(
            "TOOLARGE \(limit == KVStore.maximumKeyBytes ? "key" : "value") exceeds the limit of \(limit) bytes"
        )
    }

    /// A command has more arguments than it can process without a pause.
    static func tooManyArguments(_ command: CommandID) -> KVError {
        KVError(
            "TOOLARGE '\(command.name)' accepts at most \(KVStore.maximumUnslicedArguments) arguments; split it into smaller commands"
        )
    }

    /// The inputs of a command are so large together that it would block other clients for too long.
    static let inputsTooLarge = KVError(
        "TOOLARGE the command would process more than \(KVStore.maximumProcessedBytes) bytes; use fewer or smaller inputs"
    )
    /// The inputs of a set operation have too many members together.
    static let tooManyMembers = KVError(
        limit:
            "ERR the input sets have more than \(Combination.mostMembers) members in total; combine fewer sets at a time"
    )
    /// The sources of `BITOP` have too many bytes together.
    static let tooManyBits = KVError(
        limit:
            "ERR the source values of BITOP have more than \(KVStore.maximumBitOperationBytes) bytes in total; combine fewer keys at a time"
    )
    /// `BITFIELD` has too many operations.
    static let tooManyBitFields = KVError(
        limit:
            "ERR BITFIELD accepts at most \(KVStore.maximumBitFields) operations; split it into smaller commands"
    )
    /// `XREAD` or `XREADGROUP` names too many streams.
    static let tooManyStreams = KVError(
        limit:
            "ERR XREAD and XREADGROUP accept at most \(StreamRequest.mostStreams) streams; read fewer streams at a time"
    )
    /// The messages of one script or transaction have too many bytes together.
    static let tooManyMessages = KVError(
        limit:
            "ERR the messages published by one script exceed the limit of \(PublishedMessages.maximumBytes) bytes"
    )

    /// A command has the wrong number of arguments.
    package static func wrongArity(_ command: CommandID) -> KVError {
        KVError("ERR wrong number of arguments for '\(command.name)' command")
    }

    /// An integer argument is outside a range. The grammar is Redis'.
    static func outOfRange(_ range: ClosedRange<Int64>) -> KVError {
        KVError(
            "ERR value is out of range, value must between \(range.lowerBound) and \(range.upperBound)"
        )
    }

    /// A time to live or a time is out of range.
    package static func invalidExpire(_ command: CommandID) -> KVError {
        KVError("ERR invalid expire time in '\(command.name)' command")
    }
}
