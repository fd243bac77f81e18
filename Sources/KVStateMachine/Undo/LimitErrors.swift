// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftLua

// These error texts are replicated behavior, because they decide whether a script or transaction is undone.
extension KVError {
    /// True if the error comes from a limit of kvd, so Redis would have run the command.
    ///
    /// The error of a new limit should begin with `TOOLARGE`.
    package var isOwnLimit: Bool {
        Self.limitPrefixes.contains { text.starts(with: $0) } || Self.otherLimits.contains(self)
            || Self.limitSuffixes.contains { text.suffix($0.count).elementsEqual($0) }
    }

    private static let limitPrefixes: [[UInt8]] = [
        "TOOLARGE ", "OOM the index ", "ERR Bad data format: it has ", "ERR FUNCTION LOAD timeout",
        "ERR PREFIX needs an integer",
        "ERR DIM needs an integer",
    ].map { Array($0.utf8) }

    private static let limitSuffixes: [[UInt8]] = [
        "the number is too long", "characters, with its repetitions written out",
    ].map { Array($0.utf8) }

    private static let otherLimits: [KVError] = [
        .patternTooLong, .tooManyMembers, .tooManyBits, .tooManyBitFields, .tooManyStreams,
        .tooManyMessages, .outOfMemory, .transactionOutOfSteps(.largeScripts),
        .stringTooLong(0, .current), .bitOffset(0, .current),
    ]

    /// The maximum length of a string in Redis.
    private static var redisValueBytes: Int64 { 512 << 20 }

    /// The error for a write that would make a string longer than allowed.
    static func stringTooLong(_ length: Int64, _ semantics: Semantics) -> KVError {
        beyondString(
            "ERR string exceeds maximum allowed size (proto-max-bulk-len)",
            isOwn: (0...redisValueBytes).contains(length) && semantics.has(.scriptRollback))
    }

    /// The error for a bit offset that is not a number, or lies beyond the longest allowed string.
    static func bitOffset(_ offset: Int64?, _ semantics: Semantics) -> KVError {
        beyondString(
            "ERR bit offset is not an integer or out of range",
            isOwn: (0..<8 * redisValueBytes).contains(offset ?? -1)
                && semantics.has(.scriptRollback))
    }

    private static func beyondString(_ text: String, isOwn: Bool) -> KVError {
        KVError(isOwn ? "\(text): a string has at most \(KVStore.maximumValueBytes) bytes" : text)
    }

    /// The reply after this error has undone a script. It must not end in "not executed", which lets clients retry.
    var afterRollback: KVError {
        let reason: ArraySlice<UInt8> = text.dropLast(text.last == UInt8(ascii: ".") ? 1 : 0)
        return KVError(text: reason + Array("; all writes were undone and nothing changed".utf8))
    }

    /// The reply to `EXEC` after this error has undone the transaction.
    var afterTransactionRollback: KVError {
        KVError(
            text: Array("EXECABORT Transaction discarded because of: ".utf8) + afterRollback.text)
    }
}
