// SPDX-License-Identifier: Apache-2.0

internal import Raft

// The non-generic interface to machine versions.
extension Machines where Machine: ~Copyable {
    var machineVersions: ClosedRange<MachineVersion> { Machine.machineVersions }

    func begin(
        _ member: Int, at origin: Origin, _ state: (any RestoredState)?, values: ValueDirectory?,
        running versions: ClosedRange<MachineVersion>
    ) throws(RaftError) {
        if let state = state as? Restored<Machine> {
            stations[member].applier = state.take()
            stations[member].restoredAt = origin.last.index
        } else {
            if values?.options != nil {
                stations[member].applier = Applier(
                    environment, sessions: limits, abilities: Abilities(machine: versions),
                    steps: steps, values: values)
            }
            try stations[member].applier.begin(at: origin)
        }
        if front != nil { showState(of: stations[member]) }
    }

    func beginReference(at origin: Origin) {
        // The reference machine supports the versions of all programs, so this cannot fail.
        try? reference.applier.begin(at: origin)
        log.origin = origin
        twins?.begin(at: origin)
        for audit in audits { audit.begin(at: origin) }
    }

    func restoreReference(_ state: any RestoredState) {
        if let state = state as? Restored<Machine> { reference.applier = state.take() }
        log.close()
    }

    func version(_ member: Int) -> MachineVersion { stations[member].applier.versions.machine }
}
