// SPDX-License-Identifier: Apache-2.0

extension KVReply {
    /// The limit of kvd that the command has met, if any. It undoes the command's script or transaction.
    func limitError(under semantics: Semantics) -> KVError? {
        guard semantics.has(.atomicLimits) else {
            guard case .error(let error) = self, error.isLimitInVersion16 else { return nil }
            return error
        }
        // A command that stops halfway, such as `BF.MADD`, ends its array with the error.
        if case .array(let replies) = self, case .error(let error) = replies.last {
            return error.isLimit ? error : nil
        }
        guard case .error(let error) = self, error.isLimit else { return nil }
        return error
    }

    /// Restores the ``limitError(under:)`` of a decoded reply, because only the text of an error is encoded.
    var markedAsLimit: KVReply {
        if case .array(let replies) = self, case .error(let error) = replies.last {
            return .array(replies.dropLast() + [.error(KVError(text: error.text, isLimit: true))])
        }
        guard case .error(let error) = self else { return self }
        return .error(KVError(text: error.text, isLimit: true))
    }
}

extension KVError {
    /// The maximum length of a string in Redis.
    private static var redisValueBytes: Int64 { 512 << 20 }

    /// The error for a write that would make a string longer than allowed.
    static func stringTooLong(_ length: Int64, _ semantics: Semantics) -> KVError {
        beyondString(
            "ERR string exceeds maximum allowed size (proto-max-bulk-len)",
            isOwn: (0...redisValueBytes).contains(length), semantics)
    }

    /// The error for a bit offset that is not a number, or lies beyond the longest allowed string.
    static func bitOffset(_ offset: Int64?, _ semantics: Semantics) -> KVError {
        beyondString(
            "ERR bit offset is not an integer or out of range",
            isOwn: (0..<8 * redisValueBytes).contains(offset ?? -1), semantics)
    }

    private static func beyondString(_ text: String, isOwn: Bool, _ semantics: Semantics) -> KVError
    {
        guard isOwn, semantics.has(.scriptRollback), semantics.lacks(.largeValues) else {
            return KVError(text)
        }
        return KVError(limit: "\(text): a string has at most \(KVStore.maximumValueBytes) bytes")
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
