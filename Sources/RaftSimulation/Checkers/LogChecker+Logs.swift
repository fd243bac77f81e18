// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Tracks and checks each member's log, in memory and on disk.
extension LogChecker {
    /// Checks a member's state after an event-loop iteration, and updates the checker's record of that member.
    /// - Parameter leads: True if the member is leader, and was leader of the same term before the iteration.
    /// - Returns: True if the member has truncated its log.
    mutating func sees(_ glance: Replica.Glance, of member: Int, leads: Bool) -> Bool {
        checkVote(glance.hardState, glance.log, following: glance.leader, of: member)
        checkTransfer(glance, of: member)
        let truncates = sees(
            glance.hardState, glance.log, glance.window, of: member, leads: leads)
        checkMembers(glance, of: member)
        checkOrder(
            of: member, applied: glance.applied, commit: glance.commitIndex,
            durable: glance.durableIndex, last: glance.log.lastIndex)
        return truncates
    }

    /// Checks a member's term, vote and in-memory log after an iteration, and updates the checker's record of them.
    /// - Parameter leads: True if the member is leader, and was leader of the same term before the iteration.
    /// - Returns: True if the member has truncated its log.
    mutating func sees(
        _ hardState: HardState, _ log: TermIndex, _ window: LogWindow, of member: Int, leads: Bool
    ) -> Bool {
        if log.lastTerm > hardState.term {
            fail(
                "no entry is of a term that is still to come",
                found: "\(members[member]) in term \(hardState.term) has an entry of term "
                    + "\(log.lastTerm)", expected: "at most \(hardState.term)")
        }
        let old = ghosts[member].memory.hardState
        if !follows(hardState, old) {
            fail(
                "term and vote never go back", found: "\(hardState) on \(members[member])",
                expected: "a term and vote that can follow \(old)")
        }
        ghosts[member].memory.hardState = hardState
        ghosts[member].isReconfigured = false
        var common = min(ghosts[member].memory.lastIndex, log.lastIndex)
        while !keeps(common, log, member) { common = common.previous }
        let truncates = common < ghosts[member].memory.lastIndex
        ghosts[member].replaced =
            truncates ? ghosts[member].memory.log[Int(common.next.rawValue)...] : []
        if truncates, leads {
            fail(
                "a leader only appends to its log",
                found: "\(members[member]), leader of term \(hardState.term), truncates from "
                    + "\(common.next)",
                expected: "its log kept up to \(ghosts[member].memory.lastIndex)"
            )
        }
        // A term has one leader, and a follower truncates its log only to append that leader's conflicting entries. So
        // unless the term has changed, a log that was truncated must have new entries after the truncation point.
        if truncates, common == log.lastIndex, hardState.term == old.term {
            fail(
                "a log is cut only where other entries follow",
                found: "\(members[member]) ends with entry \(common) in term \(hardState.term)",
                expected: "its log kept up to \(ghosts[member].memory.lastIndex)")
        }
        if truncates { truncate(from: common.next, member) }
        guard common < log.lastIndex else { return truncates }
        for entry in window.entries(common.next..<log.lastIndex.next) {
            append(entry, member)
        }
        return truncates
    }

    /// Whether a member's log still has the entry that the checker last saw at an index. A
    /// compacted entry counts if it is committed.
    private func keeps(_ index: LogIndex, _ log: TermIndex, _ member: Int) -> Bool {
        switch log.term(at: index) {
        case .term(let term): ghosts[member].memory.mark(at: index)?.term == term
        case .compacted: index <= lastCommitted
        case .beyondEnd: false
        }
    }

    private func follows(_ new: HardState, _ old: HardState) -> Bool {
        new.term > old.term || new.term == old.term && (old.vote == nil || old.vote == new.vote)
    }

    private mutating func truncate(from index: LogIndex, _ member: Int) {
        // Truncating a committed entry is a violation only if the member's term is at least the term in which the entry
        // was committed. Before that, a leader of an earlier term may still overwrite this member's copy, because the
        // entry was committed without it.
        if index <= lastCommitted,
            committed[Int(index.rawValue)].committedIn <= ghosts[member].memory.hardState.term,
            let mark = ghosts[member].memory.mark(at: index),
            mark.chain == committed[Int(index.rawValue)].mark.chain
        {
            fail(
                "what is committed is never truncated",
                found: "\(members[member]) truncates from \(index)",
                expected: "no truncation up to \(lastCommitted)")
        }
        ghosts[member].memory.truncate(from: index)
        ghosts[member].electorates.removeAll { $0.index >= index }
        while let last = ghosts[member].open.last, last.index >= index {
            ghosts[member].open.removeLast(1)
        }
    }

    private mutating func append(_ entry: LogEntry, _ member: Int) {
        let last = ghosts[member].memory.log.count - 1
        let previous = ghosts[member].memory.log[last]
        if entry.term < previous.term {
            fail(
                "terms never fall along a log",
                found: "entry \(entry.index) of term \(entry.term) on \(members[member])",
                expected: "at least \(previous.term)")
        }
        if entry.time < previous.time {
            fail(
                "cluster time never goes back along a log",
                found: "entry \(entry.index) with time \(entry.time) on \(members[member])",
                expected: "at least \(previous.time)")
        }
        let mark = Mark(after: previous, entry)
        ghosts[member].memory.log.append(mark)
        if entry.kind == .configuration { noteElectorate(entry, member) }
        if entry.index > lastCommitted { ghosts[member].open.append(entry) }
        checkMatching(mark, at: entry.index, member)
    }

    /// Checks log matching: two logs with an entry of the same index and term are identical up to that entry.
    private mutating func checkMatching(_ mark: Mark, at index: LogIndex, _ member: Int) {
        let position = Int(index.rawValue)
        if position == firstSeen.count { firstSeen.append(mark) }
        guard position < firstSeen.count else { return }
        var known: UInt64? = firstSeen[position].chain
        if firstSeen[position].term != mark.term {
            let key = LogEnd(term: mark.term, index: index)
            known = otherSeen[key]
            otherSeen[key] = mark.chain
        }
        if let known, known != mark.chain {
            fail(
                "two logs with an entry of the same index and term are equal up to it",
                found: "entry \(index) of term \(mark.term) on \(members[member]): "
                    + hexadecimal(mark.chain), expected: hexadecimal(known))
        }
    }

    /// Records a job that a member submits to its log thread, and checks that it leaves no gap.
    mutating func submitted(_ job: LogJob, by member: Int) {
        if let first = job.entries.first {
            let expected = job.truncateFrom ?? ghosts[member].written.lastIndex.next
            if first.index != expected {
                fail(
                    "a log on disk has no gaps",
                    found: "entry \(first.index) written by \(members[member])",
                    expected: "entry \(expected)")
            }
        }
        if let from = job.truncateFrom { ghosts[member].written.truncate(from: from) }
        let start = ghosts[member].written.log.count
        for entry in job.entries {
            let last = ghosts[member].written.log.count - 1
            ghosts[member].written.log.append(
                Mark(after: ghosts[member].written.log[last], entry))
        }
        ghosts[member].written.hardState = job.hardState
        ghosts[member].jobs.append(
            Job(
                sequence: job.sequence, hardState: job.hardState, truncateFrom: job.truncateFrom,
                appended: Array(ghosts[member].written.log[start...]), commit: job.commit,
                chainAtCommit: ghosts[member].written.mark(at: job.commit)?.chain ?? 0))
    }

    /// Records that a member's log jobs up to a sequence number are durable.
    mutating func synced(through sequence: UInt64, by member: Int) {
        var truncates = false
        let done = ghosts[member].jobs.elements.prefix { $0.sequence <= sequence }
        for job in done {
            truncates = truncates || job.truncateFrom != nil
            ghosts[member].durable.perform(job)
        }
        ghosts[member].jobs.removeFirst(done.count)
        if truncates { checkQuorumDurability() }
    }

    /// Checks that the members whose disks lack the last committed entry are not a quorum.
    private mutating func checkQuorumDurability() {
        let chain = committed[committed.count - 1].mark.chain
        let without = ghosts.indices.filter {
            !ghosts[$0].isLost && ghosts[$0].durable.mark(at: lastCommitted)?.chain != chain
        }.map { members[$0] }
        if electorate.decides(without.contains) {
            fail(
                "every majority of disks holds what is committed",
                found: "\(without) lack entry \(lastCommitted)",
                expected: "fewer than a majority of \(electorate.sets)")
        }
    }

    /// Records that a member has lost its data or has exited permanently, so that it never votes again.
    mutating func lost(_ member: Int) { ghosts[member].isLost = true }

    /// Records that a member's disk was wiped.
    mutating func wiped(_ member: Int) {
        let lost = ghosts[member].durable
        ghosts[member] = Ghost(wiped: lost, isLost: true)
    }

    /// Returns the log that a member should have if, at startup, it discarded its `old` log because that log lacked the
    /// last entry of its snapshot.
    ///
    /// Returns nil if that does not explain what the member has recovered.
    private func beginsAnew(_ old: Image, _ recovered: RecoveredLog) -> Image? {
        let base = recovered.terms.base.index
        guard recovered.state != nil, base == recovered.lastIndex, base <= lastCommitted,
            old.mark(at: base)?.chain != committed[Int(base.rawValue)].mark.chain
        else { return nil }
        var image = Image(log: committed[...Int(base.rawValue)].map(\.mark))
        image.hardState =
            old.hardState.term < recovered.origin.last.term
            ? HardState(term: recovered.origin.last.term) : old.hardState
        return image.hardState == recovered.hardState ? image : nil
    }

    /// Checks that a restarted member has recovered everything that was durable, and a prefix of its unsynced jobs.
    /// - Parameter entries: The whole log, read back from the disk.
    /// - Returns: The number of unsynced jobs that have survived, and the total number of unsynced jobs.
    mutating func recovered(
        _ recovered: RecoveredLog, entries: [LogEntry], by member: Int
    ) -> (kept: Int, of: Int) {
        // If the log has been compacted, the entries up to its base are committed.
        let base = recovered.terms.base.index
        let start = base <= lastCommitted ? committed[Int(base.rawValue)].mark : .start
        var chain = entries.reduce(start) { Mark(after: $0, $1) }.chain
        let jobs = ghosts[member].jobs
        var image = ghosts[member].durable
        var match: (image: Image, kept: Int)?
        for kept in 0...jobs.count {
            if kept > 0 { image.perform(jobs[kept - 1]) }
            // After disk damage, the recovered log may begin after entries that were never committed. So take the hash
            // of the entries before its start from the checker's record of this member's log, not from the committed
            // log.
            if !recovered.isWhole, let start = image.mark(at: base) {
                chain = entries.reduce(start) { Mark(after: $0, $1) }.chain
            }
            if image.lastIndex == recovered.lastIndex,
                image.log[image.log.count - 1].chain == chain,
                image.hardState == recovered.hardState, base + entries.count == image.lastIndex
            {
                match = (image, kept)
            } else if let image = beginsAnew(image, recovered) {
                match = (image, kept)
            }
        }
        guard let match else {
            let durable = ghosts[member].durable
            fail(
                "a restart finds all that was durable, and then a part of what was written",
                found: "\(members[member]) recovers \(entries.count) of \(recovered.lastIndex) "
                    + "entries, \(recovered.hardState), chain \(hexadecimal(chain))",
                expected: "durable \(durable.lastIndex), \(durable.hardState), chain "
                    + "\(hexadecimal(durable.log[durable.log.count - 1].chain)), and up to "
                    + "\(jobs.count) more log writes")
            return (0, jobs.count)
        }
        let asked = ghosts[member].lastQuestion
        ghosts[member] = Ghost(memory: match.image, written: match.image, durable: match.image)
        ghosts[member].lastQuestion = asked
        ghosts[member].lastQuestionOfEarlierLives = asked
        // The member may have lost unsynced entries, so leaders may need to probe its log again.
        for slot in stride(from: member, to: searches.count, by: members.count) {
            searches[slot].count = 0
        }
        ghosts[member].electorates =
            electorates.filter { $0.index <= base } + entries.compactMap { Electorate($0) }
        for entry in entries where entry.index > lastCommitted {
            ghosts[member].open.append(entry)
        }
        checkQuorumDurability()
        return (match.kept, jobs.count)
    }
}
