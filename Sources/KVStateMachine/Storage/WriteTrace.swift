// SPDX-License-Identifier: Apache-2.0

/// What has happened in a ``Shard`` since the trace was reset. It describes the write of one key without another lookup.
struct WriteTrace {
    /// True if a value or a deadline was stored, even the same one again.
    var hasStored: Bool = false
    var hasInserted: Bool = false
    /// The ``Entry/typeNumber`` of the last value that was removed or replaced; 0 if there was none.
    var removedType: UInt8 = 0

    /// The state of the entry's key before the write.
    /// - Parameter wasPurged: Whether the write found the key expired.
    @inline(__always)
    func oldKey(of entry: Entry, wasPurged: Bool) -> Change.OldKey {
        if removedType == 0 { return hasInserted ? .missing : .sameType }
        return wasPurged ? .missing : removedType == entry.typeNumber ? .sameType : .otherType
    }
}
