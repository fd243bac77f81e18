// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The parts of a member's state that a finished snapshot is checked against, recorded when the snapshot began.
struct CapturedState {
    let machineHash: UInt64?
    /// The encoded client sessions, which precede the state machine in a snapshot.
    let sessions: [UInt8]
}

// The value file operations that the non-generic simulator core needs from the state machines.
extension Machines where Machine: ~Copyable {
    func hasValueFiles(_ member: Int) -> Bool { stations[member].applier.hasValueFiles }

    func waitsForValues(_ member: Int) -> Bool { stations[member].applier.waitsForValues }

    func preload(_ entries: [LogEntry], on member: Int) {
        stations[member].applier.preload(entries)
    }

    func finish(_ done: ValueJob.Done, on member: Int, at now: Moment) {
        stations[member].applier.finish(done, at: now)
    }

    func serveValues(of process: inout Member, on member: Int, isBeingRead: Bool, at now: Moment)
        -> ValueWork
    {
        let station: Station = stations[member]
        // The state machine's deferred frees still refer to values in the value files, so run them now instead of
        // waiting for the next entry.
        let hasLeftovers: Bool =
            !isBeingRead && station.applier.clearLeftovers() && !station.applier.isHalfway
        var work: ValueWork = station.applier.serveValues(
            of: &process, isBeingRead: isBeingRead, at: now)
        if hasLeftovers { work.hasMore = true }
        return work
    }

    func isClearingForCapture(_ member: Int) -> Bool {
        let station: Station = stations[member]
        return !station.applier.isHalfway && !station.applier.machine.canBeginCapture
            && station.applier.machine.hasLeftovers
    }

    func capturedState(_ member: Int) -> CapturedState {
        var writer: ByteWriter = ByteWriter()
        stations[member].applier.metadata.write(to: &writer)
        return CapturedState(
            machineHash: stations[member].applier.machine.stateHash, sessions: writer.bytes)
    }

    func problem(withBody body: [UInt8], of state: CapturedState) -> String? {
        guard body.starts(with: state.sessions) else { return "it has other sessions" }
        let bytes: [UInt8] = Array(body[state.sessions.count...])
        var reader: ByteReader = ByteReader(bytes)
        do throws(DecodingFailure) {
            var machine: Machine = try Machine(restoring: &reader, environment)
            try reader.finish()
            guard machine.stateHash == state.machineHash else { return "it has another state hash" }
            let written: [UInt8] = Applier<Machine>.bytes(of: machine.capture())
            return written == bytes ? nil : "a machine without a budget writes other bytes"
        } catch {
            return "it cannot be restored: \(error)"
        }
    }
}
