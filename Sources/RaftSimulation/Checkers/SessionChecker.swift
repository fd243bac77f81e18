// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks the outcomes of session commands against ``SessionModel``, and against a complete record of all executions.
struct SessionChecker {
    private struct Place: Hashable {
        let session: SessionID
        let sequence: UInt64
    }

    /// A committed command of a session.
    struct Record {
        let stamp: SessionStamp
        /// The client that proposed the command; nil if it was proposed directly through `SimulatedCluster`.
        let client: Int?
        let outcome: RecordOutcome
        /// The checksum of the output.
        let digest: UInt32
        /// The size of the output in bytes.
        let size: Int
    }

    private var model: SessionModel
    /// The log index and output checksum of each executed session command. Never iterated.
    private var executions: [Place: (index: LogIndex, digest: UInt32)] = [:]
    private var denied: [Place: LogIndex] = [:]
    /// The number of times that each client's command has been executed.
    private var counts: [Int: Int] = [:]
    private var index = LogIndex.zero
    var docket: Docket

    init(_ profile: SessionProfile, docket: Docket) {
        self.docket = docket
        model = SessionModel(profile)
    }

    private mutating func fail(_ property: String, _ found: String, _ expected: String) {
        docket.note(property, found: found, expected: expected)
    }

    /// Advances the model of the session table to a committed entry. Call it before the entry's commands are checked.
    mutating func begin(_ entry: LogEntry) {
        index = entry.index
        model.begin(entry)
    }

    /// Advances the model of the session table past a committed entry that promotes a standby cluster to primary.
    mutating func promote(_ entry: LogEntry) { model.promote(by: entry) }

    /// Returns and clears the coverage points that were reached since the last call.
    mutating func takeReached() -> [SimulationMark] { exchange(&model.reached, with: []) }

    /// Checks the outcome of a committed session operation against the model.
    mutating func committed(_ operation: SessionOperation, _ outcome: RecordOutcome) {
        compare(outcome, with: model.perform(operation), "\(operation) at \(index)")
    }

    /// Checks the outcome of a committed session command.
    /// - Parameter expected: Returns the checksum of the output for the nth execution of a client's command.
    mutating func committed(_ record: Record, expected: (_ client: Int, _ times: Int) -> UInt32) {
        let place = Place(session: record.stamp.session, sequence: record.stamp.sequence)
        let name = "command \(place.sequence) of session \(place.session) at \(index)"
        switch record.outcome {
        case .executed: executed(place, name, record, expected)
        case .repeated(let first):
            if let execution = executions[place], execution.index == first,
                execution.digest == record.digest
            {
                break
            }
            fail(
                "every reply to a repeat equals the first",
                "\(name): \(record.digest), first at \(first)",
                executions[place].map { "\($0.digest), first at \($0.index)" } ?? "none")
        case .refused(.rejected(.sessionEnded)):
            denied[place] = index
            if let first = executions[place] {
                fail(
                    "a command refused as never carried out never is", "\(name) refused",
                    "its reply or an unknown outcome: it was executed at \(first.index)")
            }
        // This outcome means that the command was dropped because it comes from an earlier incarnation of its member.
        // It never reached the session table, so the model must not see it either.
        case .refused(.outcomeUnknown): return
        case .refused, .session: break
        }
        let due = model.take(record.stamp, at: index, size: record.size)
        compare(record.outcome, with: due, name)
    }

    private mutating func executed(
        _ place: Place, _ name: String, _ record: Record, _ expected: (Int, Int) -> UInt32
    ) {
        if let first = executions[place] {
            fail(
                "each command of a session takes effect at most once", name,
                "only at \(first.index)")
        }
        if let refusal = denied[place] {
            fail(
                "a command refused as never carried out never is", name,
                "no execution: it was refused at \(refusal)")
        }
        executions[place] = (index, record.digest)
        guard let client = record.client else { return }
        let times = counts[client, default: 0] + 1
        counts[client] = times
        let answer = expected(client, times)
        if answer != record.digest {
            fail(
                "each command of a session takes effect at most once",
                "\(name) gives \(record.digest)", "\(answer), for execution number \(times)")
        }
    }

    private mutating func compare(
        _ outcome: RecordOutcome, with due: RecordOutcome, _ name: String
    ) {
        guard outcome != due else { return }
        let property =
            switch (outcome.isOfEndedSession, due.isOfEndedSession) {
            case (true, false): "a session does not end before its time, nor out of its turn"
            case (false, true): "a session ends in its time, and in its turn when room is needed"
            case (true, true), (false, false): "who uses a session is told what is so"
            }
        fail(property, "\(name): \(outcome)", "\(due)")
    }
}

extension RecordOutcome {
    fileprivate var isOfEndedSession: Bool {
        switch self {
        case .refused(.sessionEnded), .refused(.rejected(.sessionEnded)): true
        case .refused, .executed, .repeated, .session: false
        }
    }
}
