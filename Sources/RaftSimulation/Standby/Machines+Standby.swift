// SPDX-License-Identifier: Apache-2.0

internal import Raft

// The log shipping operations that the non-generic simulator core needs from the state machines.
extension Machines where Machine: ~Copyable {
    func standby(_ member: Int) -> (state: StandbyState, copy: CompletedCopy?) {
        (stations[member].applier.standby, stations[member].applier.completedCopy)
    }

    func initialState(at origin: Origin) -> [UInt8]? {
        Applier<Machine>.initialState(environment, at: origin)
    }

    /// Collects the entries that carry a copy of the log shipping source's state. Once the copy is complete, it
    /// installs it in the reference state machine.
    /// - Returns: True if this entry replaced the reference's state.
    func followCopy(_ entry: LogEntry) throws(RaftError) -> Bool {
        guard let action = entry.standbyAction else { return false }
        if action == .copy { copyParts.append(entry) }
        guard var copy = reference.applier.completedCopy else { return false }
        var body: [UInt8] = copy.preamble
        for part in exchange(&copyParts, with: []) where copy.entries.contains(part.index) {
            body += copy.part(in: part)
        }
        do throws(DecodingFailure) {
            reference.applier = try reference.applier.restored(
                from: body, environment, sessions: limits)
        } catch {
            throw RaftError(
                .undecodableEntry, "the copy at entry \(entry.index) cannot be read: \(error)")
        }
        log.close()
        return true
    }
}
