// SPDX-License-Identifier: Apache-2.0

/// Connects a state's ``ValueRepairer`` to its member, and finds the entry that waits for a lost value.
final class RepairService {
    let repairer: ValueRepairer
    private let files: ValueFiles
    /// True from the discovery of a damaged value until no damaged value is left.
    private var isBusy: Bool = false
    /// The damaged value files for which the member has already searched for a snapshot that does not need them.
    private var examinedFiles: Set<UInt32> = []
    /// The value files that may be damaged, and that the scrub has not been asked to verify yet.
    private var suspects: [UInt32] = []
    private var loggedCount: Int = 0
    private var repairedCount: Int = 0
    /// The number of the current scrub pass, and how many damaged values it has found that are not tracked for repair,
    /// because the table already holds its maximum of lost values.
    private var untracked: (scrub: Int, count: Int) = (0, 0)

    /// The maximum number of damaged values to log. Further ones are not logged until all values have been repaired.
    private static var maximumLogged: Int { 10 }

    init(_ files: ValueFiles) {
        self.files = files
        repairer = ValueRepairer(files)
    }

    private var directory: ValueDirectory { files.owner.directory }

    /// Whether applying an entry must not begin yet because of a damaged value.
    func holds(_ index: LogIndex) -> Bool {
        files.damaged.holders.contains { value in
            value.heldEntry.map { $0 <= index } == true
                || value.requiredBy.map { $0 <= index } == true
        }
    }

    /// Collects the damaged values and suspect files that other threads, or a replaced state machine, have reported.
    func takeFindings(during scrub: Int = 0) {
        guard let news = directory.damage.takeNews() else { return }
        suspects += news.files
        if untracked.scrub != scrub { untracked = (scrub, 0) }
        for finding in news.findings {
            guard
                finding.requiredBy != nil || files.damaged.lostCount < DamagedValues.capacity
                    || files.damaged[finding.address] != nil
            else {
                untracked.count += 1
                continue
            }
            let value: DamagedValue = files.damaged.add(finding.address, finding.error)
            guard let entry = finding.requiredBy else { continue }
            value.requiredBy = entry
            files.damaged.holders.append(value)
        }
    }

    /// Advances the repairs of damaged values, tells the member what has happened, and returns the disk jobs to run.
    /// - Parameter hasPeers: Whether all members run a release that answers requests for values.
    func serve(
        _ member: inout Member, applied: LogIndex, hasPeers: Bool, at now: Moment,
        locate: (ValueSearch) -> Bool, copies: ([UInt8]) -> [ValueCopy]
    ) -> [ValueJob.Work] {
        takeFindings(during: member.scrub.passCount)
        guard isBusy || !suspects.isEmpty || !files.damaged.isEmpty else { return [] }
        if !suspects.isEmpty { member.scrub.verify(files: exchange(&suspects, with: [])) }
        isBusy = true
        let others: [MemberID] = member.replica?.otherMembers() ?? []
        files.isAlone = member.replica?.hasOnlyState() ?? false
        repairer.advance(
            ValueRepairer.Context(
                peers: hasPeers ? others : [], isAlone: files.isAlone, applied: applied,
                now: now.monotonic), locate: locate, copies: copies)
        var output: ValueRepairer.Output = repairer.takeOutput()
        for (peer, message) in output.requests { member.send(message, to: peer, at: now) }
        report(output, to: &member)
        if !files.isAlone,
            let value = output.lost.first(where: {
                !hasPeers || $0.address.length > ValueMessage.maximumValueBytes
            })
        {
            // No peer can send the lost value if a member runs an older release, or if the value does not fit in a
            // frame. So stop repairing single values, and replace the whole state from a snapshot.
            directory.damage.isEnabled = false
            member.take(damage: RaftError(.logDamaged, value.error.message))
        }
        if files.damaged.isEmpty, !member.scrub.verifiesFiles {
            if repairedCount > 0 { member.report("\(NodeEvent.valuesRepaired)\(repairedCount)") }
            (isBusy, loggedCount, repairedCount) = (false, 0, 0)
            output.jobs.append(.clearSuspects)
        }
        return output.jobs
    }

    private func report(_ output: ValueRepairer.Output, to member: inout Member) {
        for error in output.found.prefix(max(0, Self.maximumLogged - loggedCount)) {
            member.report("\(error)")
        }
        loggedCount += output.found.count
        repairedCount += output.repairedCount
        untracked.count += output.forgottenCount
        for value in output.lost {
            let name: String = value.description?.name ?? "a command in progress"
            if files.damaged.lostCount <= DamagedValues.capacity {
                member.report("\(NodeEvent.valueLost)\(name): \(value.error)")
            }
        }
        for value in output.unobtainable where value.peersAhead.isEmpty {
            examine(value.address.file, &member)
        }
        if output.obsoleteCount > 0 { member.replaceSnapshot(resolving: output.obsoleteCount) }
        let lostCount: Int = files.damaged.lostCount
        member.damage.health.foundCount += output.found.count
        member.damage.health.repairedCount += output.repairedCount
        member.damage.health.receivedBytes += output.receivedBytes
        member.damage.values = (
            files.damaged.all.count - lostCount, lostCount == 0 ? 0 : lostCount + untracked.count
        )
    }

    /// Searches, once per damaged value file, for a snapshot that does not need the file. If there is one, the member
    /// rebuilds its state from it.
    private func examine(_ file: UInt32, _ member: inout Member) {
        if examinedFiles.insert(file).inserted { member.findSnapshot(without: file) }
    }

    /// Returns the damaged value that keeps the entry at `index` from being applied, and whose repair is not expected
    /// to succeed. Returns nil if there is no such value.
    /// - Parameter isHalfway: Whether applying the entry has begun.
    func blocker(of index: LogIndex, isHalfway: Bool) -> DamagedValue? {
        guard !files.damaged.isEmpty else { return nil }
        func isHopeless(_ value: DamagedValue) -> Bool {
            value.isLost || value.failedAttempts > 0 && !value.peersAhead.isEmpty
        }
        guard isHalfway else {
            return files.damaged.holders.first { $0.requiredBy == index && isHopeless($0) }
        }
        // A paused command that waits for no disk work must be waiting for the repair of a value that it reads.
        guard files.isSuspended, files.loads.isEmpty, !files.isBackedUp else { return nil }
        let awaited: [DamagedValue] = files.damaged.all.filter { !$0.waiters.isEmpty }
        return awaited.allSatisfy(isHopeless) ? awaited.first : nil
    }

    /// Tries to get the member past an entry that needs a lost value, by rebuilding the state from one of its own
    /// snapshots or by asking a peer for a snapshot.
    /// - Returns: True if nothing but skipping the command can help.
    func bypass(_ value: DamagedValue, at index: LogIndex, _ member: inout Member, at now: Moment)
        -> Bool
    {
        if value.peersAhead.isEmpty {
            examine(value.address.file, &member)
            guard member.damage.neededFiles.contains(value.address.file) else { return false }
        }
        guard !files.isAlone else { return true }
        member.replica?.requestSnapshot(covering: index, from: value.peersAhead, at: now)
        return false
    }
}
