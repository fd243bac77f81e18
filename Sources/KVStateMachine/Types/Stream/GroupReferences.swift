// SPDX-License-Identifier: Apache-2.0

/// What deleting a stream entry does about the consumer groups that still refer to it.
enum ReferencePolicy {
    /// `KEEPREF`: the entry is deleted and stays pending.
    case keep
    /// `DELREF`: the entry is deleted, also from the pending entries of all groups.
    case delete
    /// `ACKED`: the entry is deleted only if all groups have read and acknowledged it.
    case acknowledged

    /// Takes the next argument if it names a policy.
    init?(_ call: inout CommandCall) {
        if call.take("KEEPREF") {
            self = .keep
        } else if call.take("DELREF") {
            self = .delete
        } else if call.take("ACKED") {
            self = .acknowledged
        } else {
            return nil
        }
    }
}

/// Applies a ``ReferencePolicy`` to one entry after another. It can pause between any two groups.
struct GroupReferences {
    private let policy: ReferencePolicy
    /// No entry with a higher id may be deleted, because a group has yet to read it.
    private(set) var lastDeletable: EntryID = .greatest
    /// The numbers of the groups that have pending entries.
    private var groups: [UInt64] = []
    /// The number of groups that ``survey(_:_:)`` has looked at.
    private var surveyed: Int = 0
    /// The index of the next group to look at for the current entry.
    private var next: Int = 0

    init(_ policy: ReferencePolicy) { self.policy = policy }

    /// False if only ``lastDeletable`` decides which entries may be deleted.
    var hasPendingEntries: Bool { !groups.isEmpty }

    /// Looks at the stream's groups. Nothing else may be used before this has returned true.
    mutating func survey(_ elements: Elements, _ steps: inout Int) -> Bool {
        guard policy != .keep else { return true }
        for place in elements.groups.dropFirst(surveyed) {
            guard steps > 0 else { return false }
            let group: StreamGroup = elements.element(at: place).group
            if policy == .acknowledged { lastDeletable = min(lastDeletable, group.last) }
            if !elements.deliveries(of: group.number).isEmpty { groups.append(group.number) }
            surveyed += 1
            steps -= 1
        }
        return true
    }

    /// Probes the elements that the next slice of the survey will use.
    /// - Returns: The references as they will be after that survey.
    func probeSurvey(_ elements: Elements, _ steps: Int) -> GroupReferences {
        var (trial, left): (GroupReferences, Int) = (self, steps)
        _ = trial.survey(elements, &left)
        return trial
    }

    /// Probes the delivery records of the entries that the next slice may delete.
    func probe(_ ids: some Sequence<EntryID>, _ stream: StreamProbe, _ steps: Int) {
        var (left, first): (Int, Int) = (4 * steps, next)
        for id in ids where left > 0 {
            for group in groups.dropFirst(first).prefix(left) { stream.delivery(of: id, to: group) }
            (left, first) = (left - groups.count + first, 0)
        }
    }

    /// Prepares the deletion of an entry.
    /// - Returns: Whether the entry may be deleted; nil if the call has to be repeated with more steps.
    mutating func prepareToDelete(_ id: EntryID, in tree: PackedTree, _ steps: inout Int) -> Bool? {
        var isDeletable: Bool = id <= lastDeletable
        while isDeletable, next < groups.count {
            guard steps > 0 else { return nil }
            if policy == .delete {
                _ = tree.removeDelivery(of: id, to: groups[next])
            } else {
                isDeletable = tree.elements.delivery(of: id, to: groups[next]) == nil
            }
            next += 1
            steps -= 1
        }
        next = 0
        return isDeletable
    }
}
