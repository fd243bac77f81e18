// SPDX-License-Identifier: Apache-2.0

/// Identifies a consumer by its name and the name of its group.
struct StreamMember {
    let consumer: ByteView
    let group: ByteView

    init(_ consumer: ByteView, of group: ByteView) {
        self.consumer = consumer
        self.group = group
    }
}

/// Computes the `entries-read` counter and the lag of a consumer group.
///
/// A stream counts entries as they are added. So these values can be derived only if no deleted entry lies in between.
struct StreamProgress {
    private let head: StreamHead
    private let count: Int
    /// The id of the first entry.
    let first: EntryID
    /// Earlier machine versions count as Redis 7.0 does, which overlooks entries that were trimmed before a group read them.
    private let hasFixes: Bool

    init(_ elements: Elements, _ semantics: Semantics) {
        hasFixes = semantics.has(.streamCounterFixes)
        head = elements.stream
        let entries = elements.entries()
        count = entries.count
        first = entries.isEmpty ? .zero : elements.element(at: entries.lowerBound).entryID
    }

    /// Returns true if an entry with this id or a greater one may have been deleted.
    private func hasGap(from id: EntryID) -> Bool {
        count > 0 && head.lastDeleted > .zero && id <= head.lastDeleted
            && (hasFixes || first <= head.lastDeleted)
    }

    /// Returns how many entries were ever added up to and including `id`; nil if that cannot be determined.
    private func added(through id: EntryID) -> Int64? {
        if head.added == 0 { return 0 }
        if count == 0, id <= head.last { return head.added }
        if hasFixes, id > .zero, id < head.lastDeleted { return nil }
        if id == head.last { return head.added }
        guard id < head.last, id <= first else { return nil }
        guard head.lastDeleted == .zero || head.lastDeleted < first else { return nil }
        return head.added - Int64(count) + (id == first ? 1 : 0)
    }

    /// Advances a group's last delivered id to `id`, and updates its `entries-read` counter.
    func pass(_ id: EntryID, _ group: inout StreamGroup) {
        let isNext =
            !hasFixes ? !hasGap(from: id) : group.last >= first && !hasGap(from: group.last)
        group.last = id
        if let read = group.read, isNext {
            group.read = read.oneMore
        } else if head.added > 0 {
            group.read = added(through: id)
        }
    }

    /// Returns how many entries have not been delivered to a group yet; nil if that cannot be determined.
    func lag(of group: StreamGroup) -> Int64? {
        if head.added == 0 { return 0 }
        // An empty stream has no lag; a group that is behind the first entry has all of them left to read.
        if hasFixes, count == 0 || group.last < first && head.lastDeleted < first {
            return Int64(count)
        }
        if let read = group.read, !hasGap(from: group.last) { return head.added - read }
        return added(through: group.last).map { head.added - $0 }
    }
}

extension PackedTree {
    /// The replies for the entries that were delivered to a consumer, and the id of the last one.
    typealias Delivered = (replies: [KVReply], last: EntryID?)

    /// Delivers to a consumer the next entries that its group has not read yet.
    /// - Parameters:
    ///   - isPending: Whether the entries become pending. False for `NOACK`.
    ///   - admits: Called for each entry. Delivery stops when it returns false.
    func deliver(
        to member: StreamMember, most: Int, isPending: Bool, at now: Int64, _ semantics: Semantics,
        admits: (Element?) -> Bool
    ) -> Delivered {
        guard var group = elements.group(member.group) else { return ([], nil) }
        let progress = StreamProgress(elements, semantics)
        var replies: [KVReply] = []
        var ids: [EntryID] = []
        elements.visit(elements.entries(after: group.last)) { element in
            guard replies.count < most, admits(element) else { return false }
            ids.append(element.entryID)
            replies.append(KVReply(element.entry))
            return true
        }
        guard !ids.isEmpty else {
            if semantics.has(.consumerActivity) {
                noteConsumer(member.consumer, of: group.number, at: now, isActive: false)
            }
            return ([], nil)
        }
        for id in ids { progress.pass(id, &group) }
        setGroup(member.group, group)
        let consumer = noteConsumer(
            member.consumer, of: group.number, at: now,
            isActive: isPending || semantics.lacks(.consumerActivity))
        if isPending {
            setDeliveries(
                of: ids, to: group.number, Delivery(consumer: consumer, time: now, count: 1))
        }
        return (replies, ids.last)
    }

    /// Delivers a consumer's pending entries again. For a deleted entry, the reply has only the id.
    /// - Parameter admits: Called for each entry, with nil for a deleted one. Delivery stops when it returns false.
    func deliverAgain(
        to member: StreamMember, after id: EntryID, most: Int, at now: Int64,
        _ semantics: Semantics,
        admits: (Element?) -> Bool
    ) -> Delivered {
        guard let group = elements.group(member.group)?.number else { return ([], nil) }
        let consumer = noteConsumer(
            member.consumer, of: group, at: now, isActive: semantics.lacks(.consumerActivity))
        var ids: [EntryID] = []
        if let first = id.next {
            elements.visit(elements.pending(of: consumer, in: group, from: first)) { element in
                guard ids.count < most else { return false }
                ids.append(element.entryID)
                return true
            }
        }
        var replies: [KVReply] = []
        for id in ids {
            let entry = elements.entry(id)
            guard admits(entry) else { break }
            guard let entry, var delivery = elements.delivery(of: id, to: group) else {
                replies.append(.array([.bytes(id.text), .noArray]))
                continue
            }
            replies.append(KVReply(entry.entry))
            delivery.time = now
            delivery.count = delivery.count.oneMore
            setDelivery(of: id, to: group, delivery)
        }
        return (replies, replies.isEmpty ? nil : ids[replies.count - 1])
    }

    /// Records entries as pending for a consumer.
    /// - Parameter ids: In ascending order.
    private func setDeliveries(of ids: [EntryID], to group: UInt64, _ delivery: Delivery) {
        // Usually the ids are greater than those of all pending entries. Then two searches find the positions for all.
        guard ids.count > 1, case let later = elements.deliveries(of: group, from: ids[0]),
            later.isEmpty
        else {
            for id in ids { setDelivery(of: id, to: group, delivery) }
            return
        }
        let consumer = delivery.consumer
        let pending = elements.place(of: StreamElement.pending.name(group, consumer, id: ids[0]))
        for (offset, id) in ids.enumerated() {
            write(StreamElement.pending.name(group, consumer, id: id), .empty, at: pending + offset)
        }
        delivery.withValue { value in
            for (offset, id) in ids.enumerated() {
                let name: ElementName = StreamElement.delivery.name(group, id: id)
                write(name, value, at: later.lowerBound + offset)
            }
        }
        guard elements.hasIdleIndex(group) else { return }
        for id in ids { updateIdleIndex(of: group, id, from: nil, to: delivery.time) }
    }

    /// Removes up to `most` of a consumer's pending entries, lowest id first.
    ///
    /// Adjacent deliveries are found by a scan and removed as one range. A search for each would take ten times as
    /// long.
    /// - Returns: How many were removed.
    func removeDeliveries(to consumer: UInt64, of group: UInt64, most: Int) -> Int {
        let pending = elements.pending(of: consumer, in: group).prefix(most)
        var ids: [EntryID] = []
        elements.visit(pending) {
            ids.append($0.entryID)
            return true
        }
        guard !elements.hasIdleIndex(group) else {
            for id in ids { _ = removeDelivery(of: id, to: group) }
            return ids.count
        }
        remove(pending)
        var runs: [Range<Int>] = []
        var next = 0
        while next < ids.count {
            let places = elements.deliveries(of: group, from: ids[next])
            let start = next
            var (place, skipped) = (places.lowerBound, 0)
            elements.visit(places) { element in
                if element.entryID == ids[next] {
                    let first =
                        runs.last?.upperBound == place ? runs.removeLast().lowerBound : place
                    runs.append(first..<place + 1)
                    (next, skipped) = (next + 1, 0)
                } else {
                    skipped += 1
                }
                place += 1
                return next < ids.count && skipped < 64
            }
            next = max(next, start + 1)
        }
        for run in runs.reversed() { remove(run) }
        return ids.count
    }
}
