// SPDX-License-Identifier: Apache-2.0

/// A consumer group that a command has used, for the clients that wait for it. A ``Change`` names only the stream.
package struct ChangedGroup {
    package let stream: DatabaseKey
    /// nil if it may be any group of the stream.
    package let name: [UInt8]?
}

extension Change.Cause {
    /// True if the command changes one consumer group, and no entries. It reports a ``ChangedGroup``.
    var concernsOneGroup: Bool {
        // XREADGROUP, XGROUP, XACK, XCLAIM, XAUTOCLAIM and XNACK
        switch command?.spec.number ?? 0 {
        case 408...410, 413, 414, 492: true
        case _: false
        }
    }
}

extension Keyspace {
    /// Every command that ``Change/Cause/concernsOneGroup`` has to call this.
    @inline(__always)
    func willChange(group name: ByteView, of key: ByteView) {
        guard news.recordsGroups else { return }
        news.changedGroups.append(
            ChangedGroup(stream: DatabaseKey(key.bytes, in: number), name: name.bytes))
    }
}
