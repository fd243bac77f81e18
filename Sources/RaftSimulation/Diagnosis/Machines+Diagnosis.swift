// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension Machines where Machine: ~Copyable {
    /// Explains why a member's state or output differs from that of the reference state machine.
    ///
    /// If replays show that the state machine is nondeterministic even without members, that failure is returned
    /// instead.
    func diagnose(_ failure: SimulationFailure) -> SimulationFailure {
        if let replayed = try? twins?.replayFailure(&reference.applier, look) { return replayed }
        var members: [Diagnostician<Machine>.MemberState] = []
        // Skip state machines that keep data on disk: reading them would count as operations of the
        // simulated disk, and change the run.
        for (id, station) in zip(ids, stations) where !staysOnDisk && !station.applier.hasValueFiles
        {
            let index = station.applier.index
            guard index > .zero, !station.applier.isHalfway else { continue }
            members.append(.init(id: id, index: index, state: station.applier.sample()))
        }
        let snapshots = Set(stations.compactMap { $0.restoredAt }).sorted()
        return Diagnostician(log: log).explainMembers(
            failure, members: members, snapshots: snapshots, steps: steps)
    }
}
