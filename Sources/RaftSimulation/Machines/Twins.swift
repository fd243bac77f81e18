// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The result of an entry on a state machine: the checksums of its outputs, and the state hash if there is one.
struct Footprint: Equatable {
    let answers: [UInt32]
    let state: UInt64
}

/// Two extra state machines that must give the same results as the reference machine.
///
/// One is regularly restored from a snapshot, which reveals state that the encoding loses. The other gets extra calls
/// of `advance(to:)`, which reveal work for which the state machine has announced no deadline.
final class Twins<Machine: StateMachine & ~Copyable> {
    typealias Look = (inout Applier<Machine>, Applier<Machine>.Applied) -> Footprint

    /// The extra state machine that is regularly replaced by one restored from a snapshot of the reference machine.
    private var restored: Applier<Machine>?
    /// The extra state machine whose time is also advanced before each entry, if no deadline is due by then.
    private var punctual: Applier<Machine>
    /// The index of the snapshot that `restored` was made from.
    private var restoredAt = LogIndex.zero
    private let log: CommittedLog<Machine>
    private let docket: Docket

    /// The number of entries after which `restored` is replaced.
    private static var renewal: Int { 32 }

    init(_ log: CommittedLog<Machine>, _ docket: Docket) {
        (self.log, self.docket) = (log, docket)
        punctual = log.makeApplier()
    }

    func begin(at origin: Origin) { try? punctual.begin(at: origin) }

    /// Applies an entry to the two extra state machines, `punctual` and `restored`, and compares their results with the
    /// reference machine's.
    func follow(
        _ model: inout Applier<Machine>, _ entry: LogEntry, _ footprint: Footprint, _ look: Look
    ) throws(RaftError) {
        guard docket.failure == nil else { return }
        if let moment = punctual.idleMoment(before: entry), changesState(advancingTo: moment) {
            return try docket.note(
                replayFailure(&model, look)
                    ?? deadlineFailure("advance(to: \(moment)) has changed the state"))
        }
        if let applied = try punctual.apply(entry, awaiting: nil, docket.precautions(for: entry)),
            look(&punctual, applied) != footprint
        {
            return try docket.note(
                replayFailure(&model, look)
                    ?? deadlineFailure(
                        "an extra call of advance(to:) changes the result of entry \(entry.index)"))
        }
        if var twin = restored.take() {
            if let applied = try twin.apply(entry, awaiting: nil, docket.precautions(for: entry)),
                look(&twin, applied) != footprint
            {
                return try docket.note(replayFailure(&model, look) ?? restoreFailure(at: entry))
            }
            restored = consume twin
        }
        if restored == nil || log.records.count % Self.renewal == 0 { renew(from: &model) }
    }

    /// Advances the `punctual` state machine to a time by which, according to its `nextDeadline`, nothing is due.
    /// Returns whether the length of its encoded state changed.
    ///
    /// Merely recording the time is allowed, and usually keeps the length. Other work usually changes it, even if no
    /// output shows that work. Such work is a bug, because no member would have woken the state machine up to do it.
    private func changesState(advancingTo now: ClusterTime) -> Bool {
        // Compare lengths only for a state machine without a state hash. Skip the first entries, because the encoded
        // length changes once when the state machine first records the time.
        let isMeasured = punctual.stateHash == nil && log.records.count > 2
        let length = isMeasured ? length(&punctual) : 0
        punctual.machine.advance(to: now)
        return isMeasured && self.length(&punctual) != length
    }

    private func deadlineFailure(_ found: String) -> SimulationFailure {
        Diagnostician(log: log).explainAdvance(
            SimulationFailure(
                property: "nothing becomes due before the deadline that a machine names",
                found: "\(found), although nextDeadline said that nothing was due",
                expected: "nextDeadline is the earliest time at which advance(to:) has work"))
    }

    private func restoreFailure(at entry: LogEntry) -> SimulationFailure {
        Diagnostician(log: log).explainRestore(
            SimulationFailure(
                property: "a machine that is restored goes on as the one did that was captured",
                found:
                    "entry \(entry.index) has a different result after a restore from a snapshot",
                expected: "init(restoring:_:) restores everything that write(_:to:) was given"),
            after: restoredAt)
    }

    private func length(_ applier: inout Applier<Machine>) -> Int {
        Applier<Machine>.bytes(of: applier.machine.capture()).count
    }

    private func renew(from model: inout Applier<Machine>) {
        restoredAt = model.index
        do throws(DecodingFailure) { restored = try log.restore(&model) } catch {
            docket.note(
                "a machine can be restored from what was captured",
                found: "\(error), after entry \(model.index)",
                expected: "init(restoring:_:) reads what write(_:to:) writes")
        }
    }

    /// Returns a failure if the same log gives other results when it is applied again.
    func replayFailure(
        _ model: inout Applier<Machine>, _ look: Look
    ) throws(RaftError) -> SimulationFailure? {
        guard log.origin != nil else { return nil }
        var copies: [ReplayInstance<Machine>] = []
        // Replay on many state machines, to expose a dependence on iteration order: a `Set` of two elements still has
        // the reference machine's order in half of them.
        for _ in 0..<24 { copies.append(try log.makeInstance()) }
        // Keep all the state machines alive, and run them side by side. Otherwise a collection could reuse an earlier
        // one's memory, and with its address get the same iteration order.
        for record in log.records {
            for copy in copies {
                guard
                    let applied = try copy.applier.apply(
                        record.entry, awaiting: nil, docket.precautions(for: record.entry)),
                    look(&copy.applier, applied) != record.footprint
                else { continue }
                let failure = SimulationFailure(
                    property: "a machine does the same whenever it is given the same commands",
                    found:
                        "entry \(record.entry.index) has a different result when the log is applied again",
                    expected: "no dependence on Set or Dictionary order, a clock or randomness")
                return Diagnostician(log: log).explainReplay(failure, reference: model.sample())
            }
        }
        return nil
    }
}
