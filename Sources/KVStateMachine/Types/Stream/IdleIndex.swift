// SPDX-License-Identifier: Apache-2.0

// The idle index orders a group's pending entries by delivery time, for `XREADGROUP … CLAIM`. A group gets its index with its
// first such read, so other groups do not pay for it. A pending entry that was deleted from the stream may be missing from it.

extension Elements {
    func hasIdleIndex(_ group: UInt64) -> Bool {
        // Most streams have no subelements. They would directly follow the head, so checking index 1 avoids a search.
        count > 1 && element(at: 1).name[0] == StreamElement.stream.rawValue
            && find(StreamSubelement.idleIndex.name(group)) != nil
    }

    /// The indexes of a group's pending entries, the longest idle first.
    /// - Parameter latest: The latest delivery time to include. Released entries count as delivered at time 0.
    func idleEntries(of group: UInt64, deliveredThrough latest: Int64 = .max) -> Range<Int> {
        guard latest >= 0 else { return 0..<0 }
        return places(
            from: StreamSubelement.idleEntry.name(group),
            to: latest < .max
                ? StreamSubelement.idleEntry.name(group, (latest + 1).inNameOrder)
                : StreamSubelement.idleEntry.name(group + 1))
    }

    /// Returns how many pending entries of a group are idle enough to be claimed, and when the next one will be.
    ///
    /// Without an index, all pending entries count as claimable. That triggers a read, which builds the index.
    func claimableEntries(of group: UInt64, idleFor minimumIdle: Int64, at now: Int64)
        -> (count: Int, nextTime: Int64?)
    {
        guard hasIdleIndex(group) else { return (deliveries(of: group).count, nil) }
        let count: Int = idleEntries(of: group, deliveredThrough: now - minimumIdle).count
        guard let place = idleEntries(of: group).dropFirst(count).first,
            let next = delivery(of: element(at: place).entryID, to: group)
        else { return (count, nil) }
        let (time, overflows) = next.reportedTime.addingReportingOverflow(minimumIdle)
        return (count, overflows ? nil : time)
    }
}

extension PackedTree {
    /// Adds the next pending entries to a group's index, and marks the index as complete after the last one.
    /// - Parameter indexed: The number of pending entries that earlier calls have added.
    /// - Returns: Whether the index is complete.
    func buildIdleIndex(of group: UInt64, indexed: inout Int, _ steps: inout Int) -> Bool {
        while steps > 0 {
            guard let place = elements.deliveries(of: group).dropFirst(indexed).first else {
                put(StreamSubelement.idleIndex.name(group), value: .empty)
                return true
            }
            let element: Element = elements.element(at: place)
            put(
                Self.idleName(of: element.entryID, in: group, at: element.delivery.time),
                value: .empty)
            indexed += 1
            steps -= 1
        }
        return false
    }

    /// Updates the idle index after a pending entry has changed, if the group has an index.
    /// - Parameters:
    ///   - old: The previous delivery time; nil if the entry was not pending.
    ///   - new: nil if the entry is no longer pending.
    func updateIdleIndex(of group: UInt64, _ id: EntryID, from old: Int64?, to new: Int64?) {
        guard elements.hasIdleIndex(group) else { return }
        if let old { remove(Self.idleName(of: id, in: group, at: old)) }
        if let new { put(Self.idleName(of: id, in: group, at: new), value: .empty) }
    }

    /// - Complexity: O(log n).
    func removeIdleIndex(of group: UInt64) {
        guard elements.hasIdleIndex(group) else { return }
        remove(elements.idleEntries(of: group))
        remove(StreamSubelement.idleIndex.name(group))
    }

    static func idleName(of id: EntryID, in group: UInt64, at time: Int64) -> ElementName {
        StreamSubelement.idleEntry.name(group, time.inNameOrder, id.milliseconds, id.sequence)
    }
}

extension Int64 {
    /// An unsigned number that sorts as this one does.
    fileprivate var inNameOrder: UInt64 { UInt64(bitPattern: self) ^ 1 << 63 }
}
