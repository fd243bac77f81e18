// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct `Machine versions: a leader` {
    private func apply(_ leader: inout HearingReplica) {
        for entry in leader.replica.takeCommitted(maximumBytes: 1000) {
            leader.replica.applied(entry, own: nil, deadline: nil, at: leader.now)
        }
        leader.pass(.milliseconds(1))
    }

    private func questions(in frames: [Frame]) throws -> Int {
        var count = 0
        for frame in frames {
            if case .versionQuestion = try WireMessage.decode(frame.bytes).1 { count += 1 }
        }
        return count
    }

    @Test func `asks as soon as it has applied all that earlier leaders left, and not before`()
        throws
    {
        var leader = try HearingReplica.started(
            isLeader: true, abilities: Abilities(machine: 1...3))
        let before = try questions(in: leader.frames)
        apply(&leader)
        let after = try questions(in: leader.frames)
        #expect(before == 0 && after == 2)
    }

    @Test func `raises the version as often as all can run more`() throws {
        var leader = try HearingReplica.started(
            isLeader: true, abilities: Abilities(machine: 1...3))
        apply(&leader)
        for newest in [2, 3] as [MachineVersion] {
            for peer in HearingReplica.ids[1...] {
                leader.replica.connected(peer, .control, at: leader.now)
                let answer = VersionAnswer(
                    term: Term(1), number: leader.replica.versions.survey.number,
                    abilities: Abilities(machine: 1...newest))
                try leader.hear(.versionAnswer(answer), from: peer)
            }
            let last = leader.replica.core.log.lastIndex
            try leader.hear(.promise(.appendAccepted(AppendAccepted(term: Term(1), match: last))))
            apply(&leader)
            let version = leader.replica.versions.active.machine
            #expect(version == newest)
        }
    }
}
