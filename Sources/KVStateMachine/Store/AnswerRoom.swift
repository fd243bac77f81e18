// SPDX-License-Identifier: Apache-2.0

/// Limits the memory that the replies of logged reads take on this member. It is not part of the state.
///
/// The gateway logs a read only if it expects a short reply, but a value can grow before the read is applied.
/// The limit never applies to a write, because its reply must be the same on all members.
package final class AnswerRoom {
    @exclusivity(unchecked) package var bytes = Int.max

    /// Reserves memory for a reply, and returns false if too little is left. A short reply needs no reservation.
    func take(_ answer: KVAnswer) -> Bool {
        let count = answer.byteCount
        guard count > 4096 else { return true }
        guard unsafe count <= bytes else { return false }
        unsafe bytes -= count
        return true
    }
}
