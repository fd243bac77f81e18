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
}
