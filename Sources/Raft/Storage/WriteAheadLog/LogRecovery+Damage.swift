// SPDX-License-Identifier: Apache-2.0

// Recovery of the readable part of a damaged log.
extension LogRecovery {
    /// Scans a log that ``scan(_:)`` has rejected, and treats it as a log that begins after the last damage.
    ///
    /// Every batch header and segment header records the term, the vote and the last entry. So if an intact header
    /// follows the damage, the member knows for certain how it voted and what it acknowledged ("Protocol-Aware
    /// Recovery", FAST '18, §3.4). Only entries are missing, and a snapshot can replace them.
    /// - Throws: `.logDamaged` if the term, the vote or the end of the log is uncertain.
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

    /// Throws the last damage that the scan found if needed entries are missing and no other member can supply them.
    func requireOthers() throws(RaftError) {
        // Throw the last damage found: earlier damage may be harmless, such as a gap among segments that were being
        // deleted.
        guard replay.terms.base.index > origin.last.index, let last = damage?.last else { return }
        let known = KnownMembers(of: identity, in: fileSystem)
        if known.newest(since: replay.configurations.newest).count == 1 { throw last }
    }

    mutating func begin(behind error: RaftError, with state: LogState) {
        damage?.append(error)
        restart(with: state)
    }

    /// Restarts the replay of the log from `state`, and keeps the entries read so far as a fragment for log repair.
    mutating func restart(with state: LogState) {
        if replay.terms.lastIndex > replay.terms.base.index {
            fragments.append(LogFragment(terms: replay.terms, map: replay.map))
        }
        replay = LogReplay(
            after: state, origin: origin, of: identity.group, options: options)
    }
}
