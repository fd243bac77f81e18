// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Passes the snapshot and compaction jobs of the members' reader threads to the snapshot and manifest checkers.
final class SnapshotJobChecker: GroupPart {
    lazy var manifests: ManifestChecker = ManifestChecker(docket: docket)
    lazy var retention: RetentionDrill = RetentionDrill(group)

    /// Checks a job that begins a snapshot or compacts the log, when a replica submits it to its reader thread.
    func checkRules(submitting job: LogReader.Job, _ member: SimulatedMember) {
        if case .snapshot(.write(.begin(let origin, _))) = job {
            checkCapture(origin, member)
        } else if case .snapshot(.write(.beginManifest(let origin))) = job {
            checkCapture(origin, member)
            manifests.captures[member.id] = machines.capturedState(member.position)
        } else if case .removeSegments = job, let core = member.replica?.core {
            let base = core.log.base.index
            member.rules.snapshots.compacted(through: base, in: SnapshotFiles(disk: member.disk))
            let index = max(base, member.rules.originIndex)
            group.checks.memberships.check(
                core.configurations.step(at: index), at: index, on: member.id)
        }
    }

    private func checkCapture(_ origin: Origin, _ member: SimulatedMember) {
        group.checks.memberships.check(origin.step, at: origin.last.index, on: member.id)
        group.corruption?.captured(at: origin.last.index, on: member.id)
        let (index, appliedTime) = machines.applied(member.position)
        let time: ClusterTime = index == .zero ? group.checks.logs.startTime : appliedTime
        let last = LogEnd(
            term: group.checks.logs.committed[Int(index.rawValue)].mark.term, index: index)
        let version = machines.version(member.position)
        guard (origin.last, origin.time, origin.versions.machine) != (last, time, version) else {
            return
        }
        fail(
            "a snapshot's metadata describes the state that it holds",
            found: "\(member.id) wrote \(origin.last), \(origin.time), \(origin.versions)",
            expected: "\(last), \(time), machine version \(version)")
    }

    /// Runs a job of the reader thread, and checks the snapshot files that it leaves.
    func runChecked(_ job: LogReader.Job, on member: SimulatedMember) -> LogReader.Done? {
        guard case .snapshot(let snapshotJob) = job else { return member.reader?.run(job) }
        switch snapshotJob {
        case .write(.finish), .adopt, .keepOnly, .verify, .shipping(.install): break
        case .write, .read, .close, .lend, .receive, .find, .difference, .shipping:
            return member.reader?.run(job)
        }
        let files = SnapshotFiles(disk: member.disk)
        var earlier = files.indexes
        let before = profile.valueFiles.isEnabled ? SnapshotFiles(disk: member.disk.clone()) : nil
        let done = member.reader?.run(job)
        if let before { checkValueFiles(after: done, on: member, before, &earlier) }
        if case .snapshotFinished(let snapshot, _)? = done {
            member.rules.snapshots.added(snapshot, isReceived: false, to: earlier, in: files)
        } else if case .snapshotAdopted(let snapshot, nil)? = done {
            member.rules.snapshots.added(snapshot, isReceived: true, to: earlier, in: files)
            group.corruption?.received(snapshotAt: snapshot.last.index, on: member.id)
        } else if case .keptOnly(let snapshot, nil)? = done {
            member.rules.snapshots.trusted(snapshot, in: files)
        } else if case .verify(let snapshot) = snapshotJob, done == nil {
            member.rules.snapshots.trusted(snapshot, in: files)
        }
        return done
    }

    /// Checks the value files and the snapshot manifest that a job of the reader thread leaves.
    /// - Parameter earlier: The snapshots before the job. Those that the member was right to delete are removed.
    private func checkValueFiles(
        after done: LogReader.Done?, on member: SimulatedMember, _ before: SnapshotFiles,
        _ earlier: inout [LogIndex]
    ) {
        let files = SnapshotFiles(disk: member.disk)
        manifests.checkFiles(of: member)
        if files.valuePaths.count < before.valuePaths.count { mark(.valueFileDeleted) }
        guard case .snapshotFinished(let snapshot, _)? = done else { return }
        manifests.finished(snapshot, by: member, machines)
        member.manifestBytes = snapshot.manifestBytes ?? 0
        let index = snapshot.last.index
        guard let manifest = files.manifest(at: index) else { return }
        mark(.manifestWritten)
        member.largestContentBytes = max(member.largestContentBytes, snapshot.byteCount)
        // A member normally keeps two snapshots. It may delete the previous one if that is damaged, or alone keeps more
        // data on the disk than two value files of the smallest size hold.
        guard files.indexes == [index], let previous = earlier.last(where: { $0 < index }),
            let smallest = member.values.directory?.options?.fileBytes.lowerBound
        else { return }
        let shared = Set(manifest.paths)
        let own = before.manifest(at: previous)?.paths.filter { !shared.contains($0) }
        let images = own?.map(before.disk.visibleImage) ?? [before.bytes(at: previous)]
        let isDamaged = before.bytes(at: previous).map(SnapshotFiles.isIntact) != true
        guard isDamaged || images.reduce(0, { $0 + ($1?.count ?? 0) }) > 2 * smallest else {
            return
        }
        mark(.previousSnapshotDropped)
        earlier = []
        // The count of the member's own snapshots must not include the deleted one. The new snapshot is counted later,
        // unless it replaces one of the same index.
        member.ownSnapshots = min(member.ownSnapshots, index == member.snapshots.last ? 1 : 0)
    }

    /// Asks a member for a snapshot, as an operator does.
    func requestSnapshot(on member: SimulatedMember) {
        guard member.isParticipating, let applied = member.replica?.glance().applied else { return }
        member.replica?.wantSnapshot()
        member.rules.snapshots.requested(through: applied)
    }

    /// Asks a member for a snapshot from outside its event loop, and schedules an iteration at once.
    func startSnapshot(on member: SimulatedMember) {
        requestSnapshot(on: member)
        group.loops.plan(member, after: .milliseconds(0))
    }

    /// Takes a backup of a member's newest snapshot. It reads a copy of the disk, so the member is not affected.
    func checkBackup(of member: SimulatedMember, _ random: inout SplitMix64) {
        guard member.isServing, let identity = member.replica?.identity else { return }
        let files = SnapshotFiles(disk: member.disk.clone())
        guard let index = files.indexes.last, let size = files.bytes(at: index)?.count else {
            return
        }
        var reader = LogReader(
            fileSystem: files.disk, identity: identity, options: group.logOptions)
        let partBytes = 1 + size / 16 + random.below(size + 1)
        guard files.bytes(at: index).map(ManifestImage.isManifest) == true else {
            return member.rules.snapshots.checkBackup(
                of: index, partBytes: partBytes, by: &reader, in: files)
        }
        manifests.checkBackup(
            of: index, partBytes: partBytes, by: &reader, in: files, on: member.id)
    }

    /// Checks that a member which has taken a snapshot deletes its old log.
    ///
    /// The member may keep entries for followers that are behind, but only for a limited number of snapshots.
    func checkCompaction(of member: SimulatedMember, through index: LogIndex, _ byteCount: Int) {
        member.snapshotBytes = byteCount
        // A snapshot at the same index replaces the previous one, and frees no log.
        guard index != member.snapshots.last else { return }
        // While a full disk blocks log writes, snapshots can cover entries that are not durable in the log yet. Such a
        // snapshot makes no segment deletable, so it does not count here.
        let previous: LogIndex = member.snapshots.last ?? .zero
        member.snapshots.append(index)
        guard let durable = member.replica?.glance().durableIndex, durable > previous else {
            return cover(.snapshotOvertookLog)
        }
        member.compactingSnapshots.append(index)
        // The number of snapshots that may pass before old log entries must be deleted, since a slow follower may need
        // them. Manifests are written often, so also allow the log to grow as large as the state that they describe.
        let count = 8 + member.largestContentBytes / max(1, profile.options.snapshotLogBytes)
        // The member may keep more of the log, up to a 16th of the state's size, so that a peer that was briefly away
        // can catch up without a snapshot.
        let kept: Int = member.largestContentBytes / 16
        func logBytes(through index: LogIndex) -> Int {
            group.checks.logs.committed[Int(index.rawValue)].mark.logBytes
        }
        guard let last = member.compactingSnapshots.dropLast(count).last,
            let old = member.compactingSnapshots.last(where: {
                logBytes(through: last) - logBytes(through: $0) >= kept
            }),
            member.replica?.hasSegments(before: old) == true
        else { return }
        fail(
            "the log that snapshots stand for goes",
            found:
                "\(member.id) has segments before \(old), at least \(count) snapshots after that one",
            expected: "none")
    }
}
