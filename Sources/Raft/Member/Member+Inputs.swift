// SPDX-License-Identifier: Apache-2.0

// Inputs from the log thread and the reader thread.
extension Member {
    /// Handles a completion from the log thread.
    package mutating func take(_ done: LogWriter.Done, at now: Moment) {
        switch done {
        case .loaded(let founding, let backup): loaded(founding, backup, at: now)
        case .knows(let members): knownMembers = members
        case .checked(let result): if isParticipating { take(result) }
        case .recordedPromise(let hasSucceeded):
            promises.written(hasSucceeded: hasSucceeded, at: now.monotonic)
            updateLeases()
        case .stored: perform(bootstrap { $0.stored() }, at: now)
        case .recovered(let recovered): serve(recovered, at: now)
        case .performed(let done):
            if let silence = disk.answered(through: done.through, at: now.monotonic) {
                actions.append(.tell(.diskAnswers(after: silence)))
                replica?.disks.isStalled = false
            }
            // Schedule the sync watermark, which records the log's end as durable, only once the disk is idle.
            // Otherwise the next write would have to wait for the watermark's write, which takes long on a slow disk.
            if disk.silence(at: now.monotonic) == nil { watermarkPendingSince = now.monotonic }
            if isParticipating { replica?.logJobsDone(done, at: now) }
        case .needsSpare(let part, let isForBulk):
            if isParticipating { prepareSegment(part, isForBulk: isForBulk) }
        case .needsRoom: noteNoSpace(for: .log, at: now)
        case .foundRoom: noteSpaceAvailable(for: .log)
        case .failed(let error): fail(error)
        }
    }

    /// Handles a completion from the reader thread.
    package mutating func take(_ done: LogReader.Done, at now: Moment) {
        if case .cameToRest = done { return readerDrained() }
        if case .foundSnapshot(let index, let file) = done {
            return found(snapshot: index, without: file)
        }
        if case .retentionReviewed(let report) = done { return take(report, at: now) }
        if case .postponed(let job) = done {
            return damage.postponed = (job, now.monotonic + .milliseconds(20))
        }
        if case .repairing = phase { return takeWhileRepairing(done, at: now) }
        // The remaining kinds of completion concern the replica. Drop them while the member recovers or closes, because
        // it has no running replica then.
        guard isParticipating else { return }
        switch done {
        case .read(let read, let entries): replica?.logReadDone(read, entries, at: now)
        case .preparedPartOfSegment: actions.append(.write(.spare(.grown)))
        case .preparedSegment(let freeBytes):
            noteSpaceAvailable(for: .spare)
            warnIfScarce(freeBytes)
            if !room.isFull { replica?.disks.logBudget.usedBytes = 0 }
            replica?.snapshots.local.noteFreeSpace(freeBytes ?? 0)
            actions.append(.write(.spare(.ready)))
        case .failedToPrepareSegment(let error):
            if error.reason == .noSpace { return noteNoSpace(for: .spare, at: now) }
            noteSpaceAvailable(for: .spare)
            actions.append(.tell(.diskTrouble("\(error)")))
            actions.append(.write(.spare(.failed)))
        case .removedSegments: retention.requestReview(at: now.monotonic)
        // `snapshotLent` is a part of a backup, which goes to the caller that asked for it and does not concern the
        // member. The other cases were handled above.
        case .snapshotLent, .cameToRest, .foundSnapshot, .postponed, .retentionReviewed: break
        case .entriesLent(let message, let peer):
            replica?.snapshots.lending.end()
            if let message { replica?.send(.logRepair(message), to: peer, at: now) }
        case .scrubbed(let report): take(report, at: now)
        case .snapshotDamaged(let index, let error):
            replica?.snapshots.local.markDamaged(at: index)
            actions.append(.tell(.diskTrouble("\(error)")))
        case .snapshotCorrupt(let snapshot, let error):
            // Only damage to the newest snapshot counts. An older one may have been deleted in the meantime.
            guard snapshot.last.index == replica?.snapshotIndex else { break }
            replica?.snapshots.local.markDamaged(at: snapshot.last.index)
            actions.append(.tell(.diskTrouble("\(error)")))
        case .snapshotAdopted(let snapshot, let error):
            replica?.snapshotExamined(snapshot, at: now)
            adopted(snapshot, error)
        case .snapshotAppended: replica?.snapshots.local.partWritten()
        case .snapshotFinished(let snapshot, let state):
            if replica?.isCopy(snapshot) == true { return recoverFromDisk() }
            if let state { actions.append(.rest(on: state)) }
            replica?.snapshotFinished(snapshot, at: now)
            shareReserve()
            retention.requestReview(at: now.monotonic)
            noteForReplacement(finished: snapshot, at: now.monotonic)
            actions.append(.tell(.snapshotTaken(through: snapshot.last.index, snapshot.byteCount)))
        case .snapshotFailed(let error):
            replica?.snapshots.local.abandon()
            replica?.standby.retryCopy(at: now.monotonic)
            if error.reason == .noSpace { _ = reclaimDiskSpace(at: now) }
            actions.append(.tell(.diskTrouble("cannot take a snapshot: \(error)")))
        case .stateNotEncoded(let failure):
            replica?.snapshots.local.abandon()
            actions.append(.tell(.diskTrouble("\(NodeEvent.stateNotEncoded): \(failure)")))
        case .snapshotRead(let snapshot, let offset, let bytes, let peer):
            replica?.snapshotRead(snapshot, from: offset, bytes, for: peer, at: now)
        case .difference(let result): replica?.take(result, at: now)
        case .snapshotReceived(let count): replica?.snapshotReceived(count, at: now)
        case .snapshotNotReceived(let error):
            replica?.snapshotNotReceived(at: now)
            if error.reason == .noSpace { _ = reclaimDiskSpace(at: now) }
            actions.append(.tell(.diskTrouble("cannot receive a snapshot: \(error)")))
        case .keptOnly(let snapshot, let error):
            if let error { actions.append(.tell(.diskTrouble("\(error)"))) }
            replica?.keptOnly(error == nil ? snapshot : nil, at: now)
            room.spaceReclaimed(at: now.monotonic)
            retention.requestReview(at: now.monotonic)
            noteForReplacement(hasDeletedOlder: error == nil, at: now.monotonic)
        case .keptOlder(let snapshot):
            replica?.snapshots.local.keepPrevious(beside: snapshot, at: now.monotonic)
            noteForReplacement(hasDeletedOlder: false, at: now.monotonic)
            room.spaceReclaimed(at: now.monotonic)
        case .digested(let mark): replica?.note(mark, at: now)
        case .failed(let error): take(damage: error)
        }
    }

    /// Continues the start once the directory is locked and its identity is read: bootstraps a group, or recovers the
    /// log.
    private mutating func loaded(_ founding: Founding?, _ backup: Backup?, at now: Moment) {
        // The member may have been stopped meanwhile.
        guard case .loading = phase else { return }
        guard founding?.isEstablished ?? false || !configuration.initialMembers.isEmpty else {
            return fail(
                RaftError(
                    .directoryUnusable,
                    "\(location) contains "
                        + (founding == nil ? "no member data" : "only an unfinished bootstrap")
                        + ", and no initial members were given; check the directory, or join a cluster"
                ))
        }
        let members =
            knownMembers.take() ?? founding?.origin.members ?? configuration.initialMembers
        if let founding { advertiseIfChanged(since: founding) }
        isTransportStarted = true
        actions.append(.startTransport(as: introduction(founding), peers: members))
        if let founding, founding.isEstablished { return recover(founding) }
        if let backup {
            actions.append(.tell(.beginsWithBackup(through: backup.origin.last.index)))
        }
        phase = .bootstrapping(
            Bootstrap(
                member: configuration.member, group: configuration.options.group,
                members: configuration.initialMembers, abilities: abilities, begun: founding,
                backup: backup,
                interval: configuration.bootstrapInterval, random: random.split("bootstrap"),
                now: now.monotonic,
                delay: founding == nil && backup == nil ? configuration.bootstrapDelay : nil))
        reportMissingMembers()
    }

    func introduction(_ founding: Founding?) -> Introduction {
        Introduction(cluster: founding?.identity.cluster, member: configuration.member)
    }

    mutating func recover(_ founding: Founding) {
        assert(founding.isEstablished, "the bootstrap must end before the log is recovered")
        // Forget which peers have accepted this member's connections during the bootstrap. Peers accept a member that
        // has no cluster id yet, so those connections do not show that the peers belong to this cluster.
        if case .bootstrapping = phase { foreignMembers = ForeignMembers() }
        phase = .recovering(founding)
        actions.append(.write(.recover(request(founding))))
    }

    mutating func request(_ founding: Founding) -> LogWriter.RecoveryRequest {
        var request: LogWriter.RecoveryRequest = LogWriter.RecoveryRequest(
            founding: founding, salt: random.next(), options: logOptions,
            lastTrusted: lastTrusted.take())
        request.repair = damage.repair.take()
        return request
    }

    /// Starts the reader and reports the startup events, after the first recovery of this incarnation.
    private mutating func begin(_ founding: Founding, _ recovered: RecoveredLog) {
        actions.append(.openReader(founding.identity))
        actions.append(
            .tell(.recovered(lastIndex: recovered.lastIndex, term: recovered.hardState.term)))
        actions.append(.tell(.joined(founding.identity.cluster)))
        let members = recovered.configurations.newest.configuration.members
        let given = configuration.initialMembers.sorted { $0.id < $1.id }
        if !given.isEmpty, given != members {
            actions.append(.tell(.initialMembersIgnored(members)))
        }
    }

    private mutating func serve(_ recovered: RecoveredLog, at now: Moment) {
        guard case .recovering(let founding) = phase else { return }
        for damage in recovered.damage { actions.append(.tell(.diskTrouble(damage))) }
        if self.founding == nil {
            begin(founding, recovered)
        } else if recovered.origin.last.index > replica?.snapshotIndex ?? .zero {
            actions.append(.tell(.snapshotInstalled(through: recovered.origin.last.index)))
        }
        assert(
            self.founding == nil || self.founding?.identity == founding.identity,
            "a recovery must not change the member's identity")
        self.founding = founding
        guard recovered.isWhole else {
            replica = nil
            let needed = recovered.terms.base.index
            actions.append(.tell(.stateMissing(after: needed)))
            let members = recovered.repairSources
            if members.contains(where: { $0.id == configuration.member }) {
                actions.append(.connect(to: members))
            }
            phase = .repairing(
                Mending(
                    founding, among: members, needing: needed, in: recovered.hardState.term,
                    at: now.monotonic))
            updateRepair {
                $0.repair = LogRepair(recovered)
                $0.addressVersion = LogEnd(
                    term: recovered.lastTerm, index: recovered.configurations.newest.index)
            }
            return
        }
        actions.append(.begin(recovered.origin, recovered.state?.restored))
        replica = Replica(
            founding.identity, options: configuration.options, recovered: recovered,
            abilities: abilities, isCommand: isCommand, inspector: inspector, crashes: crashes,
            random: random.split("replica"),
            secret: secret, at: now)
        replica?.versions.limit = versionLimit
        replica?.health.clientLoad.traffic = configuration.clientTraffic
        promises.recovered(recovered.promise, at: now.monotonic)
        updateLeases()
        // The new replica requests the disk space that it needs again, and will not complete the previous replica's log
        // jobs. So forget the earlier shortages of space and the wait for the disk.
        noteSpaceAvailable(for: .spare)
        noteSpaceAvailable(for: .values)
        noteSpaceAvailable(for: .reserve)
        if let silence = disk.forget(at: now.monotonic) {
            actions.append(.tell(.diskAnswers(after: silence)))
        }
        replica?.disks.isFull = room.isFull
        if recovered.hasHolds || retention.isActive {
            reviewRetention(firstSegment: recovered.firstSegment)
        }
        if recovered.firstSegment > 1 {
            actions.append(.read(.removeSegments(before: recovered.firstSegment)))
        }
        replica?.disks.logBudget.segmentBytes = logOptions.segmentBytes
        shareReserve()
        if !room.isFull { replica?.snapshots.local.noteFreeSpace(recovered.freeBytes) }
        damage.begin(logEnd: recovered.lastIndex)
        scrub.resume(at: now.monotonic)
        phase = .serving
        checkForeignMembers()
    }
}

// Inputs from the transport.
extension Member {
    /// Handles a received frame or a change of a connection.
    package mutating func take(_ event: TransportEvent, at now: Moment) {
        switch event {
        case .received(let frame): receive(frame, at: now)
        case .connected(let peer, let channel):
            if !isReady { foreignMembers.accepted(by: peer) }
            if isParticipating { replica?.connected(peer, channel, at: now) }
        case .disconnected(let peer): if isParticipating { replica?.disconnected(peer, at: now) }
        case .refused(let peer, let refusal): take(refusal, of: peer, at: now)
        }
    }

    @inline(never)
    private mutating func take(_ refusal: TransportRefusal, of peer: MemberID?, at now: Moment) {
        let advice: String = refusal.isMisplaced ? ". " + CopyGuard.advice(for: location) : ""
        actions.append(.tell(.refused(peer, refusal.text + advice)))
        // A peer that refuses a connection may report a different address that its log has for this member. This member
        // may learn of the change in no other way: the log entry with the new address does not reach it if its
        // connections were closed first.
        if let address = refusal.loggedAddress {
            stopIfMoved(to: address, isCertain: refusal.isLasting)
        }
        if let peer, case .foreignCluster(let cluster) = refusal.cause {
            perform(bootstrap { $0.called(by: peer, of: cluster) }, at: now)
        }
        take(refusal.cause, of: peer)
    }

    @inline(__always)
    private mutating func receive(_ frame: Frame, at now: Moment) {
        do throws(DecodingFailure) {
            switch phase {
            case .serving, .draining: try replica?.receive(frame, at: now)
            case .bootstrapping: try receiveBootstrap(frame, at: now)
            case .repairing: try receiveWhileRepairing(frame, at: now)
            case .loading, .recovering, .closing, .ended: break
            }
        } catch {
            actions.append(.refuse(frame, because: "\(error)"))
        }
    }

    /// Records a peer of another cluster, and stops this member if it was never ready and now cannot become ready.
    ///
    /// During a bootstrap, ``Bootstrap`` handles such peers instead.
    private mutating func take(_ cause: TransportRefusal.Cause, of peer: MemberID?) {
        guard !isReady, let peer, case .foreignCluster(let other) = cause else { return }
        switch phase {
        case .recovering, .serving: foreignMembers.refused(peer, of: other)
        case .loading, .bootstrapping, .repairing, .draining, .closing, .ended: return
        }
        checkForeignMembers()
    }

    /// Stops the member if the handshakes show that it has the wrong data directory.
    ///
    /// The check needs the current voters, so it does nothing until the log has been recovered.
    private mutating func checkForeignMembers() {
        // Skip the check for a wrong data directory in a cluster that was restored from a backup. Its members may have
        // the same ids and addresses as those of the old cluster, so contact with that cluster proves nothing.
        guard !isReady, founding?.origin.last == .zero, let cluster = replica?.cluster,
            let voters = replica?.core.configuration.voters
        else { return }
        let verdict = foreignMembers.verdict(
            on: configuration.member, of: cluster, voters: voters, location: location)
        if let verdict { return fail(verdict) }
        let isNew = replica?.core.log.lastIndex == .zero
        if isNew, voters == [configuration.member],
            let claim = foreignMembers.claim(on: configuration.member, location: location)
        {
            fail(claim)
        }
    }
}
