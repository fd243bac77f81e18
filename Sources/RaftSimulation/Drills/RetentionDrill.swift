// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Plays a slow receiver in some runs: it holds the members' logs, and checks the compacted entries that they ship.
final class RetentionDrill: GroupPart {
    /// What one member has promised since it last loaded its state.
    private struct Promise {
        let start: (life: Int, origin: LogIndex, lossCount: Int)
        var index: LogIndex
        /// When entries were first missing. The report of their loss may still be on its way.
        var missingSince: MonotonicTime?
    }

    private lazy var random: SplitMix64 = group.random.split("retention")
    private lazy var isEnabled: Bool = random.below(3) == 0
    /// Only looked up.
    private var promises: [MemberID: Promise] = [:]

    private static var name: String { "receiver" }

    func visit(_ member: SimulatedMember) {
        // A server has its own holds.
        guard isEnabled, member.nodeCalls == nil, member.isServing, member.readerJobs.isEmpty,
            let applied = member.replica?.glance().applied
        else { return }
        let status: LogRetentionStatus = member.process.status(
            appliedIndex: applied, stateHash: nil, at: member.moment(now)
        ).retention
        let start = (
            life: member.life, origin: member.rules.originIndex, lossCount: status.lossCount
        )
        guard var promise = promises[member.id], promise.start == start, !member.hadDiskTrouble
        else {
            // The files of an earlier life may have gaps, but no wrong entries.
            if let hold = status.holds.first { _ = read(after: hold.index, from: member) }
            promises[member.id] = Promise(start: start, index: applied)
            return hold(after: applied, on: member)
        }
        let missing: LogIndex? = read(after: promise.index, from: member)
        promise.missingSince = missing == nil ? nil : promise.missingSince ?? now
        if let missing, let since = promise.missingSince, now > since + .seconds(1) {
            fail(
                "a member keeps the entries that are held, or reports their loss",
                found: "\(member.id) lacks entry \(missing)", expected: "all after \(promise.index)"
            )
        }
        if missing == nil, applied > promise.index, random.below(8) == 0 {
            promise.index = promise.index + random.below(applied - promise.index)
            hold(after: promise.index, on: member)
        }
        promises[member.id] = promise
    }

    private func hold(after index: LogIndex, on member: SimulatedMember) {
        member.process.changeHold(
            .advance(LogHold(Self.name, after: index, needsState: random.below(2) == 0)),
            at: member.moment(now))
        group.loops.plan(member, after: .milliseconds(0))
    }

    /// Compares the compacted entries with the committed ones.
    /// - Returns: The first that the member does not have.
    private func read(after index: LogIndex, from member: SimulatedMember) -> LogIndex? {
        var decoder: ShipmentDecoder = ShipmentDecoder(after: index)
        while decoder.index < member.replica?.core.log.base.index ?? .zero {
            let request: ShippingRequest = .entries(
                after: decoder.index, offset: decoder.offset, count: 1 + random.below(64 << 10))
            let work: ShippingWork = member.process.ship(request, at: member.moment(now)) { _ in nil
            }
            var answer: ShippingWork.Answer = .failure(.unavailable)
            if case .done(let result) = work { answer = result }
            if case .read(let job, let finish) = work,
                case .snapshotLent(let bytes)? = member.reader?.run(.snapshot(job))
            {
                answer = finish(bytes)
            }
            guard case .success(let shipment) = answer else {
                return answer == .failure(.compacted) ? decoder.index.next : nil
            }
            let expected: LogIndex = decoder.index.next
            let entries: [LogEntry]? = try? decoder.decode(shipment.bytes).map(\.entry)
            guard let entries, !shipment.bytes.isEmpty,
                entries.allSatisfy({
                    group.checks.logs.committed[Int($0.index.rawValue)].checksum == $0.checksum
                })
            else {
                fail(
                    "a retained entry is the committed one",
                    found: "\(member.id) ships other bytes from entry \(expected) on",
                    expected: "the committed entries")
                return nil
            }
        }
        return nil
    }
}
