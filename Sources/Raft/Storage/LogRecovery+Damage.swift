// SPDX-License-Identifier: Apache-2.0

// What is left of a log with damage in it.
extension LogRecovery {
    /// Reads a log that ``scan(_:)`` has refused, as one that begins behind the last damage.
    ///
    /// Every batch and every segment says what the log amounts to there: term, vote and last entry. So as long as
    /// something sound follows the damage, it is certain what the member has promised ("Protocol-Aware Recovery",
    /// FAST '18, §3.4), and only entries are missing; a state may stand for them.
    /// - Throws: `.logDamaged` if that is not certain any more.
    mutating func scanAroundDamage(_ all: [UInt64]) throws(RaftError) -> End {
        damage = []
        var numbers = all[...]
        while true {
            do throws(RaftError) { return try scan(Array(numbers)) } catch {
                guard error.code == .logDamaged,
                    let next = numbers.firstIndex(where: { $0 > current })
                else { throw error }
                damage?.append(error)
                numbers = numbers[next...]
            }
        }
    }

    /// Makes sure that another member can supply what is missing.
    func requireOthers() throws(RaftError) {
        // An earlier finding may be harmless, such as a gap among segments that compaction was deleting.
        guard replay.terms.base.index > origin.last.index, let last = damage?.last else { return }
        let known = KnownMembers(of: identity, in: fileSystem)
        if known.newest(since: replay.configurations.newest).count == 1 { throw last }
    }

    mutating func begin(behind error: RaftError, with state: LogState) {
        damage?.append(error)
        restart(with: state)
    }

    /// Begins the log again, and keeps the entries so far as a fragment.
    mutating func restart(with state: LogState) {
        if replay.terms.lastIndex > replay.terms.base.index {
            fragments.append(LogFragment(terms: replay.terms, map: replay.map))
        }
        replay = LogReplay(
            after: state, origin: origin, of: identity.group, options: options)
    }
}
