// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

extension GroupAdmin: NodeGroups {
    var canSurveyKeyspace: Bool { calls.table?.supportsDatabases == true }

    func surveyKeyspace(ofAllGroups: Bool, _ completion: @escaping (InfoLines.Fields) -> Void) {
        KeyspaceSurvey(calls: calls, coversAllGroups: ofAllGroups).run(completion)
    }

    func publishDefinitions(_ ticket: Ticket) { start(.publish(.groups, .ok), ticket) }

    func changeNodes(_ changes: [MembershipChange], _ ticket: Ticket) {
        NodeChange(changes: changes, ticket: ticket).start(self)
    }

    func announceClose(of session: SessionID, then body: @escaping () -> Void) {
        SessionDirectory.announceClose(of: session, calls, then: body)
    }

    var canSaveReplicas: Bool { calls.table != nil }

    func saveReplicas(_ completion: @escaping (GroupNumber?) -> Void) {
        guard let table = calls.table else { return completion(nil) }
        var failed: GroupNumber?
        let all: Countdown = Countdown { completion(failed) }
        for group in table.map.groups where group.leader != nil {
            guard let replica = group.replica(on: table.node), replica.state == .created,
                !replica.isLearner
            else { continue }
            calls.ask(.saveCurrent, of: group.id, on: table.node, timeout: 86_400_000, in: all) {
                if $0 == nil { failed = group.id }
            }
        }
        all.leave()
    }

    func takeSnapshots(_ completion: @escaping (Result<Int, KVError>) -> Void) -> any GroupSnapshots
    {
        ClusterSnapshot(self, completion: completion)
    }

    func readBackup(_ count: Int, at offset: Int, _ ticket: Ticket) {
        BackupDownload.read(count, at: offset, from: self, ticket)
    }
}
