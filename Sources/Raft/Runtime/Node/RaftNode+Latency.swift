// SPDX-License-Identifier: Apache-2.0

extension RaftNode where Machine: ~Copyable {
    /// Turns leader leases on or off for this member while it serves.
    ///
    /// Change the members in any order. A leader holds a lease only while leases are on for it and for a majority.
    /// - Parameter isOn: Replaces ``CoreOptions/usesLeases`` until the node stops.
    public func setUsesLeases(_ isOn: Bool) {
        eventLoop.perform { [lane] in
            lane.member.usesLeases = isOn
            lane.wake()
        }
    }

    /// Visits the commands of other members that are in the local log, but not known to be
    /// committed.
    ///
    /// Call it on the event loop.
    ///
    /// A service can use them as a hint, to propose its reaction one round trip earlier. They may never be committed.
    /// Commands are left out if there are many, or after a change of leader.
    /// - Parameters:
    ///   - index: The result of the previous call, or zero.
    ///   - body: Receives each encoded command. It must not use the node.
    /// - Returns: The index to pass to the next call.
    public func visitUncommittedCommands(after index: LogIndex, _ body: (ByteReader) -> Void)
        -> LogIndex
    {
        precondition(
            eventLoop.isCurrent, "visitUncommittedCommands was called outside the node's event loop"
        )
        return lane.member.replica?.visitUncommittedCommands(after: index, body) ?? index
    }
}
