// SPDX-License-Identifier: Apache-2.0

/// Why a command was not carried out.
///
/// A failure is an answer like any other: it has bytes, it is the same on every member, and it has
/// changed nothing. The texts are those of Redis 7.0, which clients and test suites compare
/// literally. As replies are kept for repeats, a text that changes takes a new machine version.
public struct KVError: Error, Hashable, Sendable {
    /// UTF-8: as a `String`, it would make every answer eight bytes longer.
    package let text: [UInt8]

    /// Creates an error.
    /// - Parameter message: A code in capitals and a sentence.
    public init(_ message: String) { text = Array(message.utf8) }

    package init(text: [UInt8]) { self.text = text }

    /// The line that a client gets: a code in capitals and a sentence.
    public var message: String { String(decoding: text, as: UTF8.self) }
}

extension KVError {
    /// An argument is none that the command knows, or contradicts another.
    package static let syntax = KVError("ERR syntax error")
    /// A value or an argument is not a decimal integer of 64 bits.
    public static let notAnInteger = KVError("ERR value is not an integer or out of range")
    /// The value of a key is of another type than the command is about.
    package static let wrongType = KVError(
        "WRONGTYPE Operation against a key holding the wrong kind of value")
    /// An argument is no number.
    static let notAFloat = KVError("ERR value is not a valid float")
    /// There is no such key.
    static let noKey = KVError("ERR no such key")
    /// A sum has no 64 bits.
    public static let overflow = KVError("ERR increment or decrement would overflow")
    /// A cursor is none that `SCAN` has given.
    static let invalidCursor = KVError("ERR invalid cursor")
    /// There is no database with that number.
    package static let noDatabase = KVError("ERR DB index is out of range")
    /// A key is to be moved to where it is.
    static let sameDatabase = KVError("ERR source and destination objects are the same")
    /// A command has more bytes than fit a log entry.
    package static let commandTooLarge = KVError(
        "TOOLARGE command exceeds the limit of \(KVStore.maximumCommandBytes) bytes; split it into smaller commands"
    )
    /// Matching a pattern took so many comparisons that it was given up.
    static let patternTooLong = KVError(
        "ERR pattern is too expensive to match; use a shorter or simpler pattern")
    /// The reply has more bytes than replies may have.
    package static let replyTooLarge = KVError(
        "TOOLARGE reply exceeds the limit of \(KVStore.maximumReplyBytes) bytes; request fewer elements"
    )
    /// A command was executed, but its reply does not fit beside those of others.
    static let replyGone = KVError(
        "REPLYGONE the command was executed, but its reply was dropped: the replies of a transaction or script are limited to \(KVStore.maximumReplyBytes) bytes"
    )
    /// There is no room for more data. It does not say "not executed": a script that ends by it may have written before.
    package static let outOfMemory = KVError(
        "OOM command not allowed when used memory > 'maxmemory'")

    /// A value has grown while the read was on its way through the log.
    package static let noRoomForAnswer = KVError(
        "BUSY not enough memory for the reply, try again later; not executed")

    /// A key or another argument has more bytes than it may have.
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
        "ERR the input sets have more than \(Combination.mostMembers) members in total; combine fewer sets at a time"
    )
    /// The sources of `BITOP` have too many bytes together.
    static let tooManyBits = KVError(
        "ERR the source values of BITOP have more than \(KVStore.maximumBitOperationBytes) bytes in total; combine fewer keys at a time"
    )
    /// `BITFIELD` has too many operations.
    static let tooManyBitFields = KVError(
        "ERR BITFIELD accepts at most \(KVStore.maximumBitFields) operations; split it into smaller commands"
    )
    /// `XREAD` or `XREADGROUP` names too many streams.
    static let tooManyStreams = KVError(
        "ERR XREAD and XREADGROUP accept at most \(StreamRequest.mostStreams) streams; read fewer streams at a time"
    )
    /// The messages of one log entry have too many bytes together.
    static let tooManyMessages = KVError(
        "ERR the messages published by one script exceed the limit of \(News.mostMessageBytes) bytes"
    )

    /// A command has too few or too many arguments, or an odd one.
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
