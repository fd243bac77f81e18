// SPDX-License-Identifier: Apache-2.0

/// Decides when a member's reader thread reviews which files of the ``RetainedLog`` to delete. At most
/// one review is in flight.
struct RetentionSchedule: Sendable {
    private(set) var status: LogRetentionStatus = LogRetentionStatus()
    /// False while the member has no ``LogHold``.
    private(set) var isActive: Bool = false
    private var released: [String] = []
    private var advanced: [LogHold] = []
    /// The changes of log holds that the reader thread is applying while it reviews which retained files to delete.
    /// They are submitted again if that review fails.
    private var inFlight: [LogHoldChange]?
    private var mustFreeSpace: Bool = false
    private var nextReview: MonotonicTime?

    /// The time between reviews of which retained files to delete.
    ///
    /// A member delays reporting a full disk while it can still delete retained files. This interval is shorter than
    /// that delay, so that a review can free space first.
    private static var interval: Interval { .milliseconds(500) }

    @inline(__always)
    var deadline: MonotonicTime? { inFlight == nil ? nextReview : nil }

    mutating func add(_ change: LogHoldChange, at now: MonotonicTime) {
        if case .release(let name) = change, !released.contains(name) { released.append(name) }
        change.apply(to: &advanced)
        isActive = true
        let isNew: Bool = !status.holds.contains { $0.name == change.name }
        schedule(at: isNew ? now : now + Self.interval)
    }

    mutating func requestReview(freeingSpace: Bool = false, at now: MonotonicTime) {
        guard isActive else { return }
        if freeingSpace { mustFreeSpace = true }
        schedule(at: now)
    }

    mutating func begin(_ review: inout RetentionReview) {
        review.changes = released.map(LogHoldChange.release) + advanced.map(LogHoldChange.advance)
        if mustFreeSpace { review.mustFreeSpace = true }
        (released, advanced, mustFreeSpace) = ([], [], false)
        (inFlight, nextReview, isActive) = (review.changes, nil, true)
    }

    mutating func finish(_ report: RetentionReport, at now: MonotonicTime) {
        status = report.status
        if let changes = inFlight.take(), report.isIncomplete {
            for change in changes where !released.contains(change.name) {
                if case .advance = change {
                    change.apply(to: &advanced)
                } else {
                    released.append(change.name)
                }
            }
        }
        if status.byteCount > 0 || report.isIncomplete { schedule(at: now + Self.interval) }
        isActive = !status.holds.isEmpty || nextReview != nil
    }

    private mutating func schedule(at time: MonotonicTime) {
        nextReview = min(time, nextReview ?? time)
    }
}

extension Member {
    package mutating func changeHold(_ change: LogHoldChange, at now: Moment) {
        retention.add(change, at: now.monotonic)
    }

    /// Asks the reader thread to apply the changed log holds, and to delete the retained files that are
    /// unneeded or over budget.
    /// - Parameter firstSegment: The first segment of the log, if the log has just been recovered.
    @inline(never)
    mutating func reviewRetention(firstSegment: UInt64? = nil) {
        guard let base = replica?.core.log.base.index, let reserve = replica?.snapshots.reserve
        else { return }
        var review: RetentionReview = RetentionReview(
            base: base, reserveBytes: reserve + scarceBytes, mustFreeSpace: !room.lacksNothing,
            firstSegment: firstSegment)
        retention.begin(&review)
        replica?.shipper.isRetaining = true
        actions.append(.read(.reviewRetention(review)))
    }

    mutating func take(_ report: RetentionReport, at now: Moment) {
        retention.finish(report, at: now.monotonic)
        replica?.shipper.isRetaining = retention.isActive
        for name in report.lostEntries {
            actions.append(.tell(.diskTrouble(NodeEvent.heldEntriesDeleted + name)))
        }
        for name in report.lostStates {
            actions.append(.tell(.diskTrouble(NodeEvent.heldStateDeleted + name)))
        }
    }
}
