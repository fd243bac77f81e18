// SPDX-License-Identifier: Apache-2.0

/// Asks the members which machine versions they can run, and raises the active version when all can run a newer one.
enum VersionHandler {
    /// Whether this leader may try to raise the machine or framework version: the active version is certain, and this
    /// program supports a newer one.
    ///
    /// The active version is certain when all entries of earlier leaders are applied, and no entry of this leader that
    /// raises it is pending. This ensures that versions increase strictly along the log.
    @inline(__always)
    static func mayRaise(_ versions: VersionTracker, _ core: RaftCore, applied: LogIndex) -> Bool {
        versions.canRise && core.mayAppend && core.log.term(at: applied) == .term(core.term)
    }

    static func raise(
        _ versions: inout VersionTracker, _ core: RaftCore, at now: MonotonicTime,
        into output: inout ReplicaOutput
    ) {
        switch versions.nextStep(core, at: now) {
        case .ask(let peers, let question):
            for peer in peers { output.send(.versionQuestion(question), to: peer) }
        case .raise(let newest):
            var writer: ByteWriter = ByteWriter(capacity: 8)
            newest.write(to: &writer)
            output.request(.append(.versions, payload: writer.bytes))
            versions.appended(at: core.log.lastIndex.next)
        case nil: break
        }
    }

    static func receive(
        _ question: VersionQuestion, from peer: MemberID, _ versions: VersionTracker,
        _ core: RaftCore, into output: inout ReplicaOutput
    ) {
        guard question.term == core.term, peer == core.leader else { return }
        let answer: VersionAnswer = VersionAnswer(
            term: question.term, number: question.number, abilities: versions.abilities)
        output.send(.versionAnswer(answer), to: peer)
    }

    static func receive(
        _ answer: VersionAnswer, from peer: MemberID, _ versions: inout VersionTracker,
        _ core: RaftCore
    ) {
        guard core.role == .leader, answer.term == core.term else { return }
        versions.receive(answer, from: peer)
    }
}
