// SPDX-License-Identifier: Apache-2.0

package import Raft

extension SimulatedCluster where Machine: ~Copyable {
    /// Restores a backup of this group into a new directory, and bootstraps a cluster of one member from it.
    ///
    /// That member has no faults, and runs only until it has its state.
    /// - Returns: The hash of the restored state machine.
    package func restore(backup bytes: [UInt8], random: SplitMix64) throws -> UInt64? {
        let (source, disk): (SimulatedDisk, SimulatedDisk) = (SimulatedDisk(), SimulatedDisk())
        try source.write(source.open("file", .create), at: 0, bytes)
        _ = try Backup.copy("file", of: source, into: disk)
        let peer: Peer = group.peers[0]
        var member: Member = Member(
            Supervisor.configuration(of: peer.id, among: [peer], group.profile),
            abilities: Abilities(machine: group.programs), logOptions: group.logOptions,
            location: disk.location, random: random, secret: 0)
        let values: ValueDirectory = ValueDirectory(
            disk, options: profile.valueFiles.drawOptions(random))
        var writer: LogWriter = LogWriter(
            fileSystem: disk, member: peer.id, group: group.profile.options.group,
            restore: machines.restoration(running: group.programs, values: values))
        let moment: Moment = group.members[0].moment(group.now)
        while let action = member.nextAction() {
            if case .write(let job) = action { writer.run([job]) { member.take($0, at: moment) } }
            if case .begin(_, let state) = action {
                return (state as? Restored<Machine>)?.take().machine.stateHash
            }
            if !member.hasActions { member.endTurn(at: moment) }
        }
        throw writer.failure ?? RaftError(.directoryUnusable, "the member has not bootstrapped")
    }
}
