// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks that the processes of a ``MoveRun`` agree on one history. It identifies each process by its real address.
///
/// The dictionaries are never iterated, so their order cannot affect a run.
final class MoveChecker {
    /// Called when the member addresses in a process's log change.
    var onAddresses: ((_ process: Peer, _ members: [Peer]) -> Void)?
    /// The members and their addresses, as of the last committed entry.
    private(set) var members: [Peer]
    private(set) var lastCommitted: LogIndex = .zero
    private(set) var moveCount: Int = 0

    private let docket: Docket
    private var newestTerm: Term = .zero
    private var leaders: [Term: Peer] = [:]
    private var entries: [LogIndex: (checksum: UInt32, process: Peer)] = [:]
    /// Every address that any member has had in a committed configuration, oldest first. The simulation never reuses an
    /// address.
    private var history: [Peer]

    init(_ members: [Peer], _ docket: Docket) {
        (self.members, history, self.docket) = (members, members, docket)
    }

    /// True if each of these members has had the given address in a committed configuration at some time.
    func hasHad(_ peers: [Peer]) -> Bool { peers.allSatisfy(history.contains) }

    func holdsLease(_ process: Peer, in term: Term) {
        guard term < newestTerm else { return }
        docket.note(
            "no leader is elected while another holds a lease",
            found: "\(process.address) holds a lease in term \(term)",
            expected: "no lease, because term \(newestTerm) has a leader")
    }

    func elected(_ process: Peer, in term: Term) {
        newestTerm = max(newestTerm, term)
        guard let other = leaders.updateValue(process, forKey: term) else { return }
        docket.note(
            "a term has one leader",
            found: "\(other.address) and \(process.address) lead term \(term)",
            expected: "one leader")
    }

    func applied(_ entry: LogEntry, by process: Peer) {
        if let first = entries[entry.index] {
            guard first.checksum != entry.checksum else { return }
            return docket.note(
                "all processes commit the same entries",
                found:
                    "\(first.process.address) and \(process.address) differ at entry \(entry.index)",
                expected: "equal entries")
        }
        (entries[entry.index], lastCommitted) = ((entry.checksum, process), entry.index)
        guard entry.kind == .configuration, let new = try? entry.configuration().members else {
            return
        }
        let moved: [Peer] = new.filter { !members.contains($0) }
        (members, history, moveCount) = (new, history + moved, moveCount + moved.count)
    }

    /// Checks that a frame does not come from an old address of a member whose move the receiver has applied.
    /// - Parameter applied: The members in the last configuration that the receiver has applied.
    func received(from sender: Peer, by receiver: Peer, after applied: [Peer]) {
        guard let logged = applied.first(where: { $0.id == sender.id }),
            let position = history.firstIndex(of: logged),
            history[..<position].contains(sender)
        else { return }
        docket.note(
            "nothing from a moved member's old address counts",
            found: "\(receiver.address) gets a frame from \(sender.address)",
            expected: "frames only from \(logged.address)")
    }
}
