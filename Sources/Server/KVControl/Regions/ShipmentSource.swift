// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVShipping
internal import KVStateMachine
internal import Raft

/// Answers the ``GroupRead`` requests for one replica.
final class ShipmentSource {
    typealias Answer = (KVReply?) -> Void

    private let member: MemberState
    private let writes: WriteBatcher
    private unowned let calls: GroupCalls
    private let switchboard: Switchboard
    /// When this member last marked the log as shipped, in milliseconds.
    private var lastHeartbeat: UInt64 = 0
    private var latestHash: GroupShipment.StateHash?
    private var archives: ArchiveBoard = ArchiveBoard()

    init(_ backEnd: BackEnd, _ calls: GroupCalls, _ switchboard: Switchboard) {
        (member, writes, self.calls, self.switchboard) = (
            backEnd.member, backEnd.writes, calls, switchboard
        )
    }

    func answer(_ read: GroupRead, _ answer: @escaping Answer) {
        switch read {
        case .entries(let index, let offset, let count, let heartbeat):
            catchUp(heartbeat: heartbeat, answer) {
                let applied: LogIndex = $0.member.appliedIndex
                $0.latestHash = $0.member.node.inspect { store in
                    store.isStandby ? nil : GroupShipment.StateHash(of: store, at: applied)
                }
                $0.ship(
                    .entries(
                        after: index, offset: offset, count: min(count, GroupRead.maximumBytes)),
                    answer)
            }
        case .oldSnapshot(let index): ship(.snapshot(notAfter: index), answer)
        case .archiveProgress(let progress, let epoch):
            guard member.view.isLeader else { return answer(nil) }
            archives.add(progress, epoch: epoch, at: member.now)
            let layout: GroupLayout = member.node.inspect { GroupLayout($0.clusterMap) }
            answer(reply(.zero, .encoding(archives.summary(of: layout.groups, at: member.now))))
        case .newSnapshot:
            catchUp(heartbeat: nil, answer) {
                $0.beginSnapshot(from: $0.member.appliedIndex, until: $0.member.now + 2000, answer)
            }
        case .snapshot(let index, let offset, let count):
            guard offset >= 0, offset < 1 << 48, 1...GroupRead.maximumBytes ~= count else {
                return answer(.error(.syntax))
            }
            member.node.status { [weak self] status in
                guard status.snapshotIndex >= index || status.pendingSnapshotIndex != index else {
                    return answer(.error(KVError("BUSY the snapshot is being written")))
                }
                self?.readSnapshot(index, offset, count, answer)
            }
        }
    }

    /// Calls `body` once this member has applied every write that was acknowledged before.
    private func catchUp(
        heartbeat: Int64?, _ answer: @escaping Answer, then body: @escaping (ShipmentSource) -> Void
    ) {
        let now: Int64 = switchboard.clock.time
        if let heartbeat, now > 0, !member.isStandby, writes.stamper.clock != nil,
            now - member.node.inspect({ $0.orderStamp }) > max(10, heartbeat)
                || member.now > lastHeartbeat + UInt64(member.options.region.idleStampInterval)
        {
            lastHeartbeat = member.now
            return writes.append(unstamped: OrderStamp.command(now, isHeartbeat: true)) {
                [weak self] reply in
                guard let self else { return }
                if reply == nil { catchUp(heartbeat: nil, answer, then: body) } else { body(self) }
            }
        }
        member.node.readOnce(.linearizable, timeout: .seconds(1)) { [weak self] _ in
            self.map(body)
        } failure: {
            answer(nil)
        }
    }

    private func ship(_ request: ShippingRequest, _ answer: @escaping Answer) {
        member.node.ship(request) { [weak self] result in
            switch result {
            case .success(let shipment): answer(self?.reply(shipment.index, shipment.bytes))
            case .failure(.compacted):
                answer(.error(KVError("GONE the primary has compacted the log that is needed")))
            case .failure(.unavailable): answer(nil)
            }
        }
    }

    private func beginSnapshot(
        from index: LogIndex, until deadline: UInt64, _ answer: @escaping Answer
    ) {
        member.node.status { [weak self] status in
            guard let self else { return }
            guard status.pendingSnapshotIndex < index else {
                return answer(reply(status.pendingSnapshotIndex, []))
            }
            guard member.now < deadline else {
                return answer(.error(KVError("BUSY an earlier snapshot is being written")))
            }
            if !status.isTakingSnapshot { member.node.takeSnapshot() }
            calls.after(milliseconds: 5) { [weak self] in
                self?.beginSnapshot(from: index, until: deadline, answer)
            }
        }
    }

    private func readSnapshot(
        _ index: LogIndex, _ offset: Int, _ count: Int, _ answer: @escaping Answer
    ) {
        // The receiver will need the log after the snapshot.
        member.node.ship(.entries(after: index, offset: 0, count: 0)) { _ in }
        member.node.readSnapshot(at: index, from: offset, count: count) { [weak self] bytes in
            guard let bytes else {
                return answer(
                    .error(KVError("GONE the primary no longer has the snapshot at index \(index)"))
                )
            }
            answer(self?.reply(index, bytes))
        }
    }

    private func reply(_ index: LogIndex, _ bytes: [UInt8]) -> KVReply {
        var header: GroupShipment.Header = GroupShipment.Header(
            node: switchboard.node, index: index,
            time: max(member.logTime, member.node.inspect { $0.orderTime }),
            machineVersion: member.view.machineVersion.rawValue,
            fork: GroupNote(member.node.standby).fork)
        (header.hash, header.storeTime) = (latestHash, member.clusterTime)
        return .bytes(GroupShipment(header, bytes: bytes).encoded)
    }
}
