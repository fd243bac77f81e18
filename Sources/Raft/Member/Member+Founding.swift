// SPDX-License-Identifier: Apache-2.0

// Runs the bootstrap of a new group.
extension Member {
    mutating func bootstrap(
        _ event: (inout Bootstrap) -> [Bootstrap.Action]
    ) -> [Bootstrap.Action] {
        guard case .bootstrapping(var bootstrap) = phase else { return [] }
        let actions = event(&bootstrap)
        phase = .bootstrapping(bootstrap)
        return actions
    }

    mutating func receiveBootstrap(
        _ frame: Frame, at now: Moment
    ) throws(DecodingFailure) {
        let (header, message) = try WireMessage.decode(frame.head, frame.tail)
        guard header.group == configuration.options.group else { return }
        switch message {
        case .bootstrap(.offer(_, _, let versions)) where !abilities.include(versions):
            // Refuse a cluster in an unsupported version. If the member stored this offer, this program could never
            // start from the data directory again.
            throw DecodingFailure(
                "a bootstrap offer for a supported version (\(abilities.words)), not \(versions)",
                at: 0)
        case .bootstrap(let message):
            perform(bootstrap { $0.receive(message, from: frame.peer) }, at: now)
            reportMissingMembers()
        case .message, .promise, .entries, .forward, .forwardAdmitted, .versionQuestion,
            .versionAnswer, .snapshotPart, .snapshotReceipt, .snapshotRequest, .stateMark,
            .haltReport, .value, .health, .logRepair, .difference,
            .membership:
            perform(bootstrap { $0.receivedOther(from: frame.peer) }, at: now)
        }
    }

    mutating func perform(_ steps: [Bootstrap.Action], at now: Moment) {
        for step in steps {
            switch step {
            case .send(let message, let peer):
                let group = configuration.options.group
                let frame = WireMessage.bootstrap(message).frame(
                    to: peer, group: group, wall: now.wall)
                actions.append(.send(frame))
            case .store(let founding): actions.append(.write(.store(request(founding))))
            case .finished(let founding):
                actions.append(.introduce(as: introduction(founding)))
                recover(founding)
            case .fail(let error): fail(error)
            }
        }
    }

    /// Reports the members that the bootstrap is waiting for, whenever that list changes.
    mutating func reportMissingMembers() {
        guard case .bootstrapping(let bootstrap) = phase, bootstrap.missing != lastMissing else {
            return
        }
        lastMissing = bootstrap.missing
        if !lastMissing.isEmpty { actions.append(.tell(.waitingForMembers(lastMissing))) }
    }
}
