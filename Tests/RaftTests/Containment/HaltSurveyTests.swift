// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `Containment: a leader's verdict` {
    private let ids = (1...4).compactMap { MemberID($0) }
    private let now = MonotonicTime.zero + .seconds(10)
    private let proof = HaltReport.Evidence(
        position: CommandPosition(index: LogIndex(10), offset: 1), isSkippable: true,
        wasKilled: false, neverCompleted: true, isMovingOn: false, wantsSkip: false)

    private func report(_ change: (inout HaltReport) -> Void = { _ in }) -> HaltReport {
        var report = HaltReport(
            term: Term(2), stream: StreamID(rawValue: 5), applied: LogIndex(9),
            commit: LogIndex(12), lastIndex: LogIndex(12), evidence: proof)
        change(&report)
        return report
    }

    /// Members 1 and 2 have proof, and member 3 sends these reports. Member 4 was removed.
    private func verdict(
        _ reports: HaltReport..., asked: Bool = false, removedAt: UInt64 = 5
    ) -> HaltSurvey.Verdict {
        let peers = ids.map { Peer(id: $0, address: "\($0)") }
        var members = ConfigurationHistory(
            .init(index: .zero, configuration: Configuration(initialMembers: peers)))
        members.append(Configuration(initialMembers: peers.dropLast()), at: LogIndex(removedAt))
        var survey = HaltSurvey(term: Term(2), timeout: .seconds(1))
        survey.take(report { $0.evidence?.wantsSkip = asked }, from: ids[1], at: now)
        for report in reports { survey.take(report, from: ids[2], at: now) }
        return survey.verdict(
            of: ids[0], proof, among: members, since: .zero, lastDecision: .zero, at: now)
    }

    @Test func `the leader skips a command if every member has proof`() {
        #expect(verdict(report()).skip == proof.position)
    }

    @Test func `without proof from every present and former member, an operator decides`() {
        func waits(_ risks: Halt.Risks) -> HaltSurvey.Verdict {
            .init(resolution: .needsOperator(risks))
        }
        #expect(verdict() == waits(.init(unreachable: [ids[2]])))
        #expect(verdict(report { $0.evidence?.wasKilled = true }) == waits(.init(killed: [ids[2]])))
        let unproven = report { $0.evidence?.neverCompleted = false }
        #expect(verdict(unproven) == waits(.init(unproven: [ids[2]])))
        #expect(verdict(report(), removedAt: 11) == waits(.init(hasRemovedMember: true)))
        #expect(verdict(asked: true).skip == proof.position)
    }

    @Test func `not even an operator skips a command that a reachable member has applied`() {
        let ahead = report { ($0.applied, $0.evidence) = (LogIndex(10), nil) }
        #expect(verdict(ahead, asked: true) == .init(resolution: .installingSnapshot(from: ids[2])))
    }

    @Test func `a late report does not count once its sender has restarted to try again`() {
        let retry = report {
            $0.stream = StreamID(rawValue: 6)
            $0.evidence?.isMovingOn = true
        }
        #expect(verdict(retry, report(), asked: true) == .init(resolution: .waiting(for: [ids[2]])))
    }

    @Test func `a voter of an older release takes over instead of being waited for`() {
        let peers = ids.map { Peer(id: $0, address: "\($0)") }
        let members = ConfigurationHistory(
            .init(index: .zero, configuration: Configuration(initialMembers: peers)))
        var survey = HaltSurvey(term: Term(2), timeout: .seconds(1))
        survey.heard(ids[2], takesReports: false, at: now)
        let verdict = survey.verdict(
            of: ids[0], proof, among: members, since: .zero, lastDecision: .zero, at: now)
        #expect(verdict.resolution == .installingSnapshot(from: ids[2]))
    }

    @Test func `a report survives the wire`() throws {
        let risks = Halt.Risks(unreachable: [ids[0]], killed: ids, hasRemovedMember: true)
        let resolutions: [Halt.Resolution] = [
            .noLeader, .waiting(for: ids), .retrying, .installingSnapshot(from: ids[1]), .skipping,
            .needsOperator(risks), .cannotSkip,
        ]
        for resolution in resolutions {
            let message = WireMessage.haltReport(report { $0.resolution = resolution })
            let bytes = message.encoded(FrameHeader(group: .first, clock: nil, wall: .zero))
            #expect(try WireMessage.decode(bytes).1 == message)
        }
    }
}
