// SPDX-License-Identifier: Apache-2.0

/// The `CLAIM` option of `XREADGROUP` for one stream: transfers the group's idle entries to the consumer, the longest idle first.
///
/// All entries are selected before any is transferred. A transferred entry moves within the idle index, and could otherwise be
/// found a second time.
struct IdleEntryClaim {
    /// The minimum idle time; nil to claim all entries.
    ///
    /// With nil, it also claims entries with a delivery time in the future. They can arrive in a slot move from a Raft
    /// group whose cluster time is ahead.
    private let minimumIdle: Int64?
    private let count: Int
    /// The number of pending entries that this command has added to a new idle index.
    private var indexed: Int = 0
    private var selected: [EntryID] = []
    private var isSelected: Bool = false
    /// One reply for each entry that has been transferred.
    private(set) var replies: [KVReply] = []

    init(minimumIdle: Int64?, count: Int) {
        self.minimumIdle = minimumIdle
        self.count = count
    }

    /// Probes the elements that the next slice will use.
    func probe(
        for consumer: UInt64, of group: UInt64, _ elements: Elements, _ stream: StreamProbe,
        _ steps: Int
    ) {
        stream.ends(of: group)
        var ids: [EntryID] = Array(selected.dropFirst(replies.count).prefix(steps))
        if !elements.hasIdleIndex(group) {
            let next: Range<Int> = elements.deliveries(of: group).dropFirst(indexed)
            for id in stream.ids(at: next.prefix(steps)) { stream.delivery(of: id, to: group) }
            guard next.count < steps else { return }
            ids += stream.ids(at: next)
        }
        if !isSelected {
            let next: Range<Int> = elements.idleEntries(of: group).prefix(count).dropFirst(
                selected.count)
            ids += stream.ids(at: next.prefix(steps))
        }
        stream.entries(ids, of: group, owner: consumer)
    }

    /// - Returns: Whether all entries have been transferred.
    mutating func proceed(
        for member: StreamMember, in tree: PackedTree, at now: Int64, _ room: inout EntryRoom,
        _ steps: inout Int
    ) -> Bool {
        guard let group = tree.elements.group(member.group)?.number else { return true }
        guard
            tree.elements.hasIdleIndex(group)
                || tree.buildIdleIndex(of: group, indexed: &indexed, &steps)
        else { return false }
        if !isSelected { isSelected = select(of: group, in: tree, at: now, &room, &steps) }
        guard isSelected else { return false }
        guard !selected.isEmpty else { return true }
        let consumer: UInt64 = tree.noteConsumer(member.consumer, of: group, at: now)
        while steps > 0, replies.count < selected.count {
            let id: EntryID = selected[replies.count]
            guard let entry = tree.elements.entry(id),
                let old = tree.elements.delivery(of: id, to: group)
            else { preconditionFailure("the selected entry \(id) is no longer pending") }
            steps -= 1 + Semantics.current.steps(forBytes: entry.bytes.count)
            replies.append(
                KVReply(entry.entry).withClaimFields(
                    idle: max(0, now - old.reportedTime), count: old.count)
            )
            tree.setDelivery(
                of: id, to: group, Delivery(consumer: consumer, time: now, count: old.count.oneMore)
            )
        }
        return replies.count == selected.count
    }

    /// - Returns: Whether the selection is complete.
    private mutating func select(
        of group: UInt64, in tree: PackedTree, at now: Int64, _ room: inout EntryRoom,
        _ steps: inout Int
    ) -> Bool {
        while selected.count < count {
            guard steps > 0 else { return false }
            let idle: Range<Int> = tree.elements.idleEntries(
                of: group, deliveredThrough: minimumIdle.map { now - $0 } ?? .max)
            guard let place = idle.dropFirst(selected.count).first else { return true }
            steps -= 1
            let id: EntryID = tree.elements.element(at: place).entryID
            guard let entry = tree.elements.entry(id),
                tree.elements.delivery(of: id, to: group) != nil
            else {
                // A deleted entry stays pending. Left in the index, it would slow down every read and wake blocked clients.
                tree.remove(at: place)
                continue
            }
            steps -= Semantics.current.steps(forBytes: entry.bytes.count)
            guard room.take(entry) else { return true }
            selected.append(id)
        }
        return true
    }
}

extension KVReply {
    /// A stream entry as `XREADGROUP … CLAIM` returns it: followed by its idle time and its previous delivery count.
    func withClaimFields(idle: Int64, count: Int64) -> KVReply {
        guard case .array(let parts) = self else { return self }
        return .array(parts + [.integer(idle), .integer(count)])
    }
}
