// SPDX-License-Identifier: Apache-2.0

/// Adds up the values of one reply, and checks them against its limits.
///
/// Only long values may take a reply beyond ``KVStore/maximumReplyBytes``. Otherwise the limit that one largest value needs
/// would let any read of many small values take that much memory.
package struct ReplyBudget {
    /// The size of all values so far.
    package private(set) var byteCount: Int = 0
    private var longBytes: Int = 0
    private let maximumBytes: Int

    /// - Parameter maximumBytes: The limit that includes long values.
    package init(maximumBytes: Int) { self.maximumBytes = maximumBytes }

    init(_ semantics: Semantics) { maximumBytes = semantics.maximumReplyBytes }

    @inline(__always)
    package mutating func add(_ bytes: Int) {
        byteCount += bytes
        if bytes > LongValues.threshold { longBytes += bytes }
    }

    /// The error for the limit that the values exceed, if any.
    @inline(__always)
    package var excess: KVError? {
        guard byteCount > min(maximumBytes, KVStore.maximumReplyBytes) else { return nil }
        if byteCount > maximumBytes { return .replyExceeds(maximumBytes) }
        return byteCount - longBytes > KVStore.maximumReplyBytes ? .replyTooLarge : nil
    }
}
