// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Checks of elections, commit indexes and applied entries.
extension LogChecker {
    /// Checks election safety and leader completeness for a newly elected leader.
    mutating func elected(_ member: Int, in term: Term) {
        if let other = leaders[term], other != members[member] {
            fail(
                "a term has at most one leader", found: "\(members[member]) in term \(term)",
                expected: "\(other)")
        }
        leaders[term] = members[member]
        // Leader completeness covers only the entries that were committed in earlier terms. A leader whose votes
        // arrive late may lack entries that a later leader has committed meanwhile, however old their own terms are.
        var index = committed.count - 1
        while index > 0, committed[index].committedIn >= term { index -= 1 }
        let mark = ghosts[member].memory.mark(at: LogIndex(UInt64(index)))
        if mark?.chain != committed[index].mark.chain {
            fail(
                "a leader has all that was committed in earlier terms",
                found: "\(members[member]), leader of term \(term), lacks entry \(index)",
                expected: "the entry of term \(committed[index].mark.term)")
        }
    }

    /// Checks and records a member's commit index.
    /// - Returns: The entries that no member had committed before.
    mutating func commits(
        _ member: Int, through index: LogIndex, leading terms: [Term]
    ) -> [LogEntry] {
        let commit = ghosts[member].commit
        guard index != commit else { return [] }
        if index < commit || index > ghosts[member].memory.lastIndex {
            fail(
                "a commit index never falls and stays within the log",
                found: "commit index \(index) on member \(members[member])",
                expected: "\(commit) … \(ghosts[member].memory.lastIndex)")
            return []
        }
        ghosts[member].commit = index
        var known = commit.next
        while known <= min(index, lastCommitted) {
            if ghosts[member].memory.mark(at: known)?.chain
                != committed[Int(known.rawValue)].mark.chain
            {
                fail(
                    "what is committed is committed for ever",
                    found: "\(members[member]) commits a different entry \(known), of term "
                        + "\(ghosts[member].memory.mark(at: known)?.term ?? .zero)",
                    expected: "the entry of term \(committed[Int(known.rawValue)].mark.term)")
                return []
            }
            known = known.next
        }
        guard index > lastCommitted else { return [] }
        checkCommitRule(member, index, terms)
        return takeNewlyCommitted(member, through: index)
    }

    private mutating func checkCommitRule(_ member: Int, _ index: LogIndex, _ terms: [Term]) {
        let mark = ghosts[member].memory.mark(at: index)
        // Whether a member has the committed entry on disk. A member that had it before its disk was wiped still
        // counts, because its acknowledgment was valid.
        func hasCopy(_ place: Int) -> Bool {
            ghosts[place].durable.mark(at: index)?.chain == mark?.chain
                || ghosts[place].wiped.mark(at: index)?.chain == mark?.chain
        }
        if let mark, syncNotices[voteKey(mark.term, member)] ?? .zero >= index {
            let holders: [MemberID] = members.indices.filter(hasCopy).map { members[$0] }
            guard !electorate.decides(holders.contains) else { return }
            return fail(
                "a follower commits by itself only what a majority has on disk",
                found: "\(members[member]) commits \(index), which is on the disks of \(holders)",
                expected: "a majority of \(electorate.sets)")
        }
        guard let term = terms.last else {
            fail(
                "only a leader commits what nobody has committed before",
                found: "\(members[member]) commits \(index)", expected: "at most \(lastCommitted)")
            return
        }
        if mark.map({ !terms.contains($0.term) }) ?? true || !decides(member, hasCopy) {
            fail(
                "a leader commits entries of its own term that a majority has on disk",
                found: "entry \(index) of term \(mark?.term ?? .zero), on the disks of "
                    + "\(members.indices.filter(hasCopy).map { members[$0] })",
                expected: "term \(term), and a majority of "
                    + "\(ghosts[member].electorates.last?.sets ?? [])")
        }
    }

    private mutating func takeNewlyCommitted(
        _ member: Int, through index: LogIndex
    ) -> [LogEntry] {
        // A leader commits directly only an entry of its own term, as `checkCommitRule` has verified. So the term of
        // the entry at `index` is the term in which all these entries are committed.
        let term = ghosts[member].memory.mark(at: index)?.term ?? .zero
        var entries: [LogEntry] = []
        for entry in ghosts[member].open.elements.prefix(while: { $0.index <= index }) {
            guard entry.index > lastCommitted,
                let mark = ghosts[member].memory.mark(at: entry.index)
            else { continue }
            committed.append(
                Committed(
                    mark: mark, committedIn: term, checksum: entry.checksum, stateHash: nil))
            entries.append(entry)
            committedElectorate(entry)
        }
        for other in ghosts.indices {
            let known = ghosts[other].open.elements.prefix { $0.index <= lastCommitted }
            ghosts[other].open.removeFirst(known.count)
        }
        return entries
    }

    /// Checks that the log on disk matches the committed log up to each commit index that a member writes.
    /// - Parameter jobs: How many of the member's newest log writes to check.
    mutating func checkCommitsWritten(by member: Int, jobs: Int) {
        let count = ghosts[member].jobs.count
        for position in max(0, count - jobs)..<count {
            let job = ghosts[member].jobs[position]
            guard job.commit > .zero else { continue }
            guard job.commit <= lastCommitted,
                job.chainAtCommit == committed[Int(job.commit.rawValue)].mark.chain
            else {
                fail(
                    "a commit index on disk never speaks for uncommitted entries",
                    found:
                        "\(members[member]) writes commit \(job.commit) with a log that does not match",
                    expected: "the entries committed up to \(lastCommitted)")
                return
            }
        }
    }

    /// Checks that applied index ≤ commit index ≤ last index, and that durable index ≤ last index.
    mutating func checkOrder(
        of member: Int, applied: LogIndex, commit: LogIndex, durable: LogIndex, last: LogIndex
    ) {
        guard applied > commit || commit > last || durable > last else { return }
        fail(
            "what is applied is committed, and what is committed or durable is in the log",
            found: "\(members[member]): applied \(applied), commit \(commit), durable \(durable), "
                + "log \(last)", expected: "applied ≤ commit ≤ log, durable ≤ log")
    }

    /// Records the state hash of the reference machine after a committed entry.
    mutating func gives(_ stateHash: UInt64, at index: LogIndex) {
        committed[Int(index.rawValue)].stateHash = stateHash
    }

    /// Checks that the state with which a member starts belongs to a committed entry, and has that
    /// entry's term and time.
    mutating func begins(_ member: Int, at origin: Origin) {
        let last = origin.last
        ghosts[member].applied = last.index
        let mark = last.index <= lastCommitted ? committed[Int(last.index.rawValue)].mark : nil
        let time: ClusterTime? = last.index == .zero ? startTime : mark?.time
        guard mark?.term != last.term || time != origin.time else { return }
        fail(
            "a state stands for committed entries, and says when that was",
            found: "\(members[member]) begins after entry \(last.index) of term \(last.term), at "
                + "\(origin.time)",
            expected: mark.map { "term \($0.term), at \($0.time)" }
                ?? "one of the \(lastCommitted) committed entries")
    }

    /// Checks the state that a member has restored from a snapshot against the reference machine.
    mutating func restored(_ stateHash: UInt64, at index: LogIndex, by member: Int) {
        let known = installedHashes[index] ?? committed[Int(index.rawValue)].stateHash
        guard let known, known != 0, known != stateHash else { return }
        docket.noteDifference(
            "a snapshot gives the state that it was taken of",
            found: "state \(hexadecimal(stateHash)) after \(index) on \(members[member])",
            expected: hexadecimal(known))
    }

    /// Checks that a member applies committed entries in order, and reaches the state of the reference machine.
    /// - Parameter stateHash: nil if the state after this entry cannot be observed.
    mutating func applied(_ entry: LogEntry, stateHash: UInt64?, by member: Int) {
        let (applied, commit) = (ghosts[member].applied, ghosts[member].commit)
        guard entry.index == applied.next, entry.index <= commit else {
            fail(
                "entries are applied one after the other, when committed",
                found: "entry \(entry.index) on \(members[member])",
                expected: "\(applied.next), at most \(commit)")
            return
        }
        ghosts[member].applied = entry.index
        let position = Int(entry.index.rawValue)
        if committed[position].checksum != entry.checksum {
            fail(
                "what is applied is what was committed",
                found: "checksum \(entry.checksum) of entry \(entry.index) on \(members[member])",
                expected: "\(committed[position].checksum)")
        }
        if let stateHash, let known = committed[position].stateHash, known != stateHash {
            docket.noteDifference(
                "the same entries give the state of a machine that never fails",
                found: "state \(hexadecimal(stateHash)) after \(entry.index) on \(members[member])",
                expected: hexadecimal(known))
        }
    }
}
