// SPDX-License-Identifier: Apache-2.0

internal import Raft

// The non-generic interface to commands with sessions and idempotency tokens.
extension Machines where Machine: ~Copyable {
    var hasSessions: Bool { workload.sessions != nil }

    func hasSessionClients(_ member: Int) -> Bool {
        stations[member].applier.sessions.hasClients(at: stations[member].applier.now)
    }

    func sessionBatch(_ client: Int, _ stamp: SessionStamp) -> ProposalBatch {
        guard let sessions = workload.sessions else {
            preconditionFailure("client \(client) has nothing to call in a session")
        }
        var batch = ProposalBatch()
        let command = sessions.command(client)
        batch.append(as: stamp) { Machine.write(command: command, to: &$0) }
        recorder?.asks([command])
        return batch
    }

    func tokenBatch(_ number: Int, _ token: CommandToken) -> ProposalBatch {
        guard let sessions = workload.sessions else {
            preconditionFailure("there is no command \(number) for a token")
        }
        var batch = ProposalBatch()
        let command = sessions.command(number)
        batch.append(as: token) { Machine.write(command: command, to: &$0) }
        recorder?.asks([command])
        return batch
    }

    func sessionDigest(_ client: Int, times: Int) -> UInt32 {
        workload.sessions.map { Self.digest(of: .executed($0.output(client, times))) } ?? 0
    }

    func outcome(_ output: Int, of member: Int) -> RecordOutcome {
        stations[member].outputs[output].outcome.record
    }
}

extension CommandOutcome {
    var record: RecordOutcome {
        switch self {
        case .executed: .executed
        case .repeated(_, let index): .repeated(index)
        case .refused(let error): .refused(error)
        case .session(let id): .session(id)
        }
    }

    /// The output of the command, or of its first execution if this is a repeat.
    var output: Output? {
        switch self {
        case .executed(let output), .repeated(let output, _): output
        case .refused, .session: nil
        }
    }
}
