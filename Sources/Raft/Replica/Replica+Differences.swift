// SPDX-License-Identifier: Apache-2.0

// Passes the messages and jobs of a snapshot that is sent by difference. `docs/internals/cold-values.md` describes the exchange.
extension Replica {
    @inline(never)
    mutating func receive(_ message: DifferenceMessage, from peer: MemberID, at now: Moment) {
        switch message {
        case .signature(let page):
            if page.term == core.term { snapshots.sender.add(page, from: peer, at: now.monotonic) }
        case .delta(let delta): receive(delta, from: peer, at: now)
        }
    }

    @inline(never)
    mutating func take(_ done: DifferenceJob.Done, at now: Moment) {
        switch done {
        case .signed(let basis, let first, let blocks):
            signed(basis, from: first, blocks, at: now)
        case .encoded(var delta, let peer):
            guard isSending(delta.snapshot, to: peer) else { return }
            delta.term = core.term
            send(.difference(.delta(delta)), to: peer, at: now)
        case .notApplied:
            snapshots.receiver.distrustBasis()
            snapshotNotReceived(at: now)
        }
    }

    /// Lets go of the value files that only the basis of the incoming snapshot keeps.
    mutating func closeBasis() {
        guard let basis = snapshots.receiver.basis else { return }
        output.readerJobs.append(.snapshot(.close(basis.snapshot.last.index)))
    }

    /// Begins to describe this member's newest snapshot to the sender of the incoming one, if that is worthwhile.
    mutating func offerBasis(to sender: MemberID, at now: Moment) {
        guard let own = snapshots.local.newest, let incoming = snapshots.receiver.snapshot,
            let basis = SnapshotBasis(
                own, for: incoming, partBytes: options.snapshotPartBytes,
                seed: now.monotonic.nanoseconds),
            snapshots.receiver.beginSigning(basis, for: sender)
        else { return }
        output.readerJobs.append(.snapshot(.difference(.sign(basis, first: 0))))
    }

    private mutating func signed(
        _ basis: SnapshotBasis, from first: Int, _ blocks: [BlockSignature], at now: Moment
    ) {
        guard snapshots.receiver.basis == basis, let incoming = snapshots.receiver.snapshot,
            let sender = snapshots.receiver.signatureReceiver
        else { return }
        let page: SignaturePage = SignaturePage(
            term: core.term, snapshot: incoming, seed: basis.seed, blockBytes: basis.blockBytes,
            blockCount: basis.blockCount, first: first, blocks: blocks)
        // A new leader may run a release that closes the connection on a signature.
        let isWanted: Bool = sender == snapshotSource
        if isWanted { send(.difference(.signature(page)), to: sender, at: now) }
        let next: Int = basis.page(from: first).upperBound
        if isWanted, next < basis.blockCount {
            return output.readerJobs.append(.snapshot(.difference(.sign(basis, first: next))))
        }
        snapshots.receiver.endSigning()
        acknowledgeWrittenParts(at: now)
    }

    private mutating func receive(_ delta: SnapshotDelta, from peer: MemberID, at now: Moment) {
        guard admits(delta.snapshot, in: delta.term, from: peer, at: now) else { return }
        if snapshots.receiver.begin(delta.snapshot) { offerBasis(to: peer, at: now) }
        let jobs: [LogReader.SnapshotJob] = snapshots.receiver.accept(delta)
        guard jobs.isEmpty else { return output.readerJobs += jobs.map { .snapshot($0) } }
        if snapshots.receiver.basis?.seed != delta.seed {
            let withdrawal: SignaturePage = SignaturePage(
                term: core.term, snapshot: delta.snapshot, seed: delta.seed)
            send(.difference(.signature(withdrawal)), to: peer, at: now)
        }
        acknowledgeWrittenParts(at: now)
    }
}
