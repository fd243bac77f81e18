// SPDX-License-Identifier: Apache-2.0

/// How many bytes the answers of reads in the log may still take on this member; no part of the state.
///
/// Whoever sends a read through the log expects a short answer. This is for values that have grown meanwhile.
/// Never for what belongs to a command that writes: its answer is the same on all members.
package final class AnswerRoom {
    @exclusivity(unchecked) package var bytes = Int.max

    /// Whether there is room for an answer; short ones take none.
    func take(_ answer: KVAnswer) -> Bool {
        let count = answer.byteCount
        guard count > 4096 else { return true }
        guard unsafe count <= bytes else { return false }
        unsafe bytes -= count
        return true
    }
}
