// SPDX-License-Identifier: Apache-2.0

// Sends the messages and appends the entries that ``VersionTracker`` asks for.
extension Replica {
    /// Whether this member may raise the version: what is in force is certain, and not the highest it can run.
    ///
    /// It is certain when all that earlier leaders have appended is applied, and no entry of this leader's
    /// raises it meanwhile. Along the log, versions thus rise strictly.
    @inline(__always)
    private var mayRaiseVersion: Bool {
        versions.canRise && core.mayAppend
            && core.log.term(at: applyQueue.applied) == .term(core.term)
    }

    /// Asks what the others can run, and raises the version if all can run more than is in force.
    ///
    /// Costs nothing where no program can.
    mutating func raiseVersionIfAllCan(at now: Moment) {
        guard mayRaiseVersion else { return }
        switch versions.nextStep(core, at: now.monotonic) {
        case .ask(let peers, let question):
            for peer in peers { send(.versionQuestion(question), to: peer, at: now) }
        case .raise(let newest):
            var writer: ByteWriter = ByteWriter(capacity: 8)
            newest.write(to: &writer)
            append(.versions, commands: [writer.bytes[...]], at: now)
            versions.appended(at: core.log.lastIndex)
        case nil: break
        }
    }

    /// When somebody has to be asked again.
    @inline(__always)
    var versionDeadline: MonotonicTime? { mayRaiseVersion ? versions.nextQuestion(core) : nil }

    mutating func receive(_ question: VersionQuestion, from peer: MemberID, at now: Moment) {
        guard question.term == core.term, peer == core.leader else { return }
        let answer = VersionAnswer(
            term: question.term, number: question.number, abilities: versions.abilities)
        send(.versionAnswer(answer), to: peer, at: now)
    }

    mutating func receive(_ answer: VersionAnswer, from peer: MemberID) {
        guard core.role == .leader, answer.term == core.term else { return }
        versions.receive(answer, from: peer)
    }
}
