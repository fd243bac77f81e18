// SPDX-License-Identifier: Apache-2.0

extension RaftNode where Machine: ~Copyable {
    /// Starts a scrub of this node's files at once, in place of one that is running.
    ///
    /// A scrub reads the snapshots, the log and the values, and repairs what is damaged.
    /// ``NodeStatus/disk`` shows its progress and its findings.
    public func scrub() { lane.request(.scrub) }
}
