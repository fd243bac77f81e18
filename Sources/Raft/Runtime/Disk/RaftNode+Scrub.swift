// SPDX-License-Identifier: Apache-2.0

extension RaftNode where Machine: ~Copyable {
    /// Starts a scrub of this node's files at once. It replaces any scrub that is running.
    ///
    /// A scrub reads the snapshots, the log and the value files, and repairs what is damaged.
    /// ``NodeStatus/disk`` shows its progress and its findings.
    public func scrub() { lane.request(.scrub) }
}
