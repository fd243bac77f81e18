// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Checks of membership (dissertation §4). The checker reads the configurations from the log and
// counts quorums itself, so that it does not rely on the members' own view.
extension LogChecker {
    /// The configuration that is in force from an entry on.
    struct Electorate: Equatable {
        let index: LogIndex
        let members: [MemberID]
        /// The sets of voters: two during joint consensus, otherwise one. A quorum needs a majority of each.
        let sets: [[MemberID]]

        init(founders: [MemberID]) {
            index = .zero
            members = founders
            sets = [founders]
        }

        init?(_ entry: LogEntry) {
            guard entry.kind == .configuration, let said = try? entry.configuration() else {
                return nil
            }
            index = entry.index
            members = said.members.map(\.id)
            sets = [said.voters] + (said.change.map { $0.isJoint ? [$0.voters] : [] } ?? [])
        }

        /// Whether the members that satisfy a condition are a quorum.
        func decides(_ condition: (MemberID) -> Bool) -> Bool {
            sets.allSatisfy { set in 2 * set.count(where: condition) > set.count }
        }

        /// Whether this configuration may follow an earlier one, so that any quorums of the two overlap.
        func mayFollow(_ earlier: Electorate) -> Bool {
            sets.first == earlier.sets.first || earlier.sets.count == 2 && sets == [earlier.sets[1]]
        }
    }

    /// The last committed configuration.
    var electorate: Electorate { electorates[electorates.count - 1] }

    /// Whether the members are a quorum in the committed configuration, and in the newest
    /// configuration of each of them.
    func decides(_ members: [MemberID]) -> Bool {
        electorate.decides(members.contains)
            && ghosts.indices.allSatisfy {
                !members.contains(self.members[$0])
                    || ghosts[$0].electorates.last?.decides(members.contains) ?? true
            }
    }

    /// Whether the members that satisfy a condition are a quorum in the configuration that `member` uses.
    func decides(_ member: Int, _ condition: (Int) -> Bool) -> Bool {
        guard let newest = ghosts[member].electorates.last else { return false }
        func holds(_ id: MemberID) -> Bool { members.firstIndex(of: id).map(condition) ?? false }
        if newest.decides(holds) { return true }
        // Also accept a quorum of the previous configuration if the newest one was appended in this iteration. The
        // election or commit that is being checked may have happened before that append.
        let before = ghosts[member].electorates.dropLast().last
        return ghosts[member].isReconfigured && before?.decides(holds) ?? false
    }

    /// Records a configuration entry in a member's log, and checks that it may follow the previous configuration.
    mutating func noteElectorate(_ entry: LogEntry, _ member: Int) {
        guard let next = Electorate(entry) else { return }
        let last = ghosts[member].electorates.last
        if let last, !next.mayFollow(last) {
            fail(
                "decisions before and after a change of members have a voter in common",
                found: "\(members[member]): \(next.sets) after \(last.sets)",
                expected: "a change through joint consensus, or the same voters")
        }
        ghosts[member].electorates.append(next)
        ghosts[member].isReconfigured = true
    }

    /// Checks that a member uses its newest configuration, and that a leader did not append that one too early.
    ///
    /// Call it after the checker's copy of the member's log has been updated for the iteration.
    mutating func checkMembers(_ glance: Replica.Glance, of member: Int) {
        guard let newest = ghosts[member].electorates.last else { return }
        if glance.configuredAt != newest.index {
            fail(
                "the newest members in a log are those who count",
                found: "\(members[member]) uses the configuration of entry \(glance.configuredAt)",
                expected: "the configuration of entry \(newest.index)")
        }
        guard ghosts[member].isReconfigured, glance.role == .leader,
            glance.log.term(at: newest.index) == .term(glance.hardState.term)
        else { return }
        let before = ghosts[member].electorates.dropLast().last?.index ?? .zero
        guard
            glance.commitIndex < before
                || glance.log.term(at: glance.commitIndex) != .term(glance.hardState.term)
        else { return }
        fail(
            "members are changed when the last change and an entry of the leader's term are committed",
            found:
                "\(members[member]), leader of term \(glance.hardState.term), has committed up to "
                + "\(glance.commitIndex) and changes the configuration in entry \(newest.index)",
            expected: "entry \(before) and an entry of its own term are committed first")
    }

    /// Records the configuration of a committed entry, if it has one.
    mutating func committedElectorate(_ entry: LogEntry) {
        if let next = Electorate(entry) { electorates.append(next) }
    }

    /// Sets up the checker's record of a new member, whose directory holds only the metadata of its starting point.
    mutating func joined(_ member: Int, at origin: Origin) {
        let base = origin.last
        guard base.index <= lastCommitted else {
            return fail(
                "members join by a committed entry",
                found: "member \(members[member]) joined at entry \(base.index)",
                expected: "a committed entry, at most \(lastCommitted)")
        }
        let image = Image(
            log: committed[...Int(base.index.rawValue)].map(\.mark),
            hardState: HardState(term: base.term))
        ghosts[member] = Ghost(memory: image, written: image, durable: image)
        ghosts[member].electorates = electorates.filter { $0.index <= base.index }
        // The leader began to probe where the new member's log ends before that member had a data directory. Reset the
        // count of those probes, so that they do not count against the limit.
        for leader in ghosts.indices {
            searches[leader * members.count + member] = Search(
                term: ghosts[leader].memory.hardState.term)
        }
    }
}
