// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Applies committed entries and writes snapshots, one slice at a time.
final class EntryApplier: GroupPart {
    /// Applies a member's next committed entries, either in this iteration or in a later event.
    /// - Returns: True if entries were applied in this iteration.
    func applyNext(_ member: SimulatedMember, _ moment: Moment) -> Bool {
        if let thread = member.thread {
            thread.proceed(at: moment)
            if member.hasActions || member.process.hasOutput() {
                _ = group.actions.carryOut(member, moment)
            }
            return false
        }
        guard !group.values.waitsForValues(member) else {
            member.replica?.awaitValues(at: moment)
            return false
        }
        if exchange(&member.values.holdsEntries, with: false) { planApplying(member) }
        if member.applying.isEmpty {
            let (entries, reads) = member.process.takeCommitted()
            for read in reads { group.disks.submit(read, to: member) }
            guard !entries.isEmpty else { return false }
            member.applying = entries
            if member.host.applyDelay != nil { member.appliesInTurns = false }
            if !member.appliesInTurns { planApplying(member) }
        }
        if member.appliesInTurns { applySlice(member, moment) }
        return member.appliesInTurns
    }

    /// Writes the next slice of a member's snapshot, if one is due or in progress.
    func capture(_ member: SimulatedMember, _ moment: Moment) {
        guard member.thread == nil else { return }
        if let failure = machines.stateFailure(member.position) {
            group.values.failState(of: member, failure)
            _ = group.actions.carryOut(member, moment)
            return
        }
        let need = member.process.snapshotNeed()
        // Return early if no snapshot is due or in progress. That is usual, and cheaper than calling the state machine.
        if case .nothing = need, !member.isCapturing { return }
        guard let part = machines.capture(member.position, need) else {
            if case .nothing = need { member.isCapturing = false }
            // A snapshot is due, but must wait until the state machine has freed what an abandoned snapshot left
            // behind. As `RaftNode` does, continue that work at once instead of at the next heartbeat.
            if case .begin = need, machines.isClearingForCapture(member.position) {
                group.loops.wake(member)
            }
            return
        }
        member.isCapturing = part.progress == .more
        member.replica?.addToSnapshot(part)
        _ = group.actions.carryOut(member, moment)
        if part.progress == .more { group.loops.wake(member) }
    }

    func planApplying(_ member: SimulatedMember) {
        var time = now + world.pace.apply.draw(&member.random)
        if let delay = member.host.applyDelay {
            time = time + delay * UInt64(min(8, member.applying.count))
            member.replica?.awaitValues(at: member.moment(now))
        }
        group.schedule(.applied(member: member.position, life: member.life), at: time)
    }

    /// Applies a member's current slice of committed entries, and stops at the first one that cannot be completed yet.
    func applySlice(_ member: SimulatedMember, _ moment: Moment) {
        guard let stream = member.stream, member.isParticipating else { return }
        guard !member.isBeingRead else { return }
        scheduler.events += 1
        let entries: [LogEntry] = exchange(&member.applying, with: [])
        var stateHash: UInt64 = 0
        for (place, entry) in entries.enumerated() {
            if group.values.waitsForValues(member)
                || group.crashes?.survives(entry, member) == false
            {
                member.applying = Array(entries[place...])
                break
            }
            do throws(RaftError) {
                let result = try machines.apply(entry, on: member.position, awaiting: stream)
                guard let result else {
                    mark(.appliedInPart)
                    member.replica?.holdReads()
                    member.applying = Array(entries[place...])
                    break
                }
                group.crashes?.applied(entry, on: member)
                stateHash = result.stateHash
                if result.wantsSnapshot { member.replica?.machineWantsSnapshot() }
                group.checks.logs.applied(entry, stateHash: stateHash, by: member.position)
                let checksum =
                    group.corruption?.checksum(stateHash, on: member.id, at: entry.index)
                    ?? stateHash
                let said = member.process.applied(
                    entry, own: result.lastSequence, deadline: result.deadline,
                    digest: { _ in stateHash == 0 ? nil : .hash(checksum) }, at: moment)
                if let action = entry.standbyAction {
                    let (state, copy) = machines.standby(member.position)
                    member.replica?.applied(action, state, copy, at: moment)
                }
                group.upgrades.versionChecker.applied(
                    entry, on: member.id, running: group.versions(of: member), in: result.version,
                    says: said)
                group.requests.acknowledge(result.own, entry, member)
                group.servers.reportStatus(of: member, moment)
            } catch {
                return group.values.failState(of: member, error)
            }
        }
        member.replica?.hasApplied(for: .milliseconds(20))
        member.replica?.measureApplying(.seconds(0), at: moment)
        trace.add(
            .applied, member.id, at: now, entries.last?.index.rawValue ?? 0, stateHash)
    }
}
