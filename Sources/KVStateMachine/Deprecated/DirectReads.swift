// SPDX-License-Identifier: Apache-2.0

@available(*, deprecated, message: "call answer(_:) with GET or PTTL")
extension KVStore {
    /// Calls `body` with the string value of a key in database 0, or with nil. The bytes must not leave the closure.
    /// - Throws: What `body` throws.
    public borrowing func withValue<Result: ~Copyable, Failure: Error>(
        of key: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer?) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        guard let entry = databases.first.entry(of: unsafe Key(ByteView(key))), entry.isString
        else {
            return try body(nil)
        }
        return try unsafe body(entry.value.buffer)
    }

    /// The TTL of a key in database 0.
    public borrowing func timeToLive(of key: UnsafeRawBufferPointer) -> KVTimeToLive {
        guard let entry = databases.first.entry(of: unsafe Key(ByteView(key))) else {
            return .noKey
        }
        return entry.hasDeadline ? .milliseconds(entry.deadline - now) : .forever
    }
}

/// The TTL of a key at the store's cluster time.
@available(*, deprecated, message: "call KVStore.answer(_:) with PTTL")
public enum KVTimeToLive: Hashable, Sendable {
    /// The key does not exist.
    case noKey
    /// The key has no TTL.
    case forever
    /// The time that is left.
    case milliseconds(Int64)

    /// The reply of `PTTL`.
    public var inMilliseconds: Int64 {
        switch self {
        case .noKey: -2
        case .forever: -1
        case .milliseconds(let count): count
        }
    }

    /// The reply of `TTL`, rounded to the nearest second.
    public var inSeconds: Int64 {
        guard case .milliseconds(let count) = self else { return inMilliseconds }
        return count / 1000 + (count % 1000 >= 500 ? 1 : 0)
    }
}
