// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import RaftSimulation

/// Downloads the snapshot of one group with the commands that kvcli uses, restores it, and checks the restored state.
final class BackupWorkload: FeatureClient {
    private static var partBytes: Int { 16 << 10 }

    override func beginRound() {
        let group: GroupNumber = random.one(of: [.directory] + cluster.dataGroupNumbers)
        let nodes: [MemberID] = cluster.replicas(of: group).map(\.nodeID)
        let connection: ClientConnection = connect(
            to: nodes.isEmpty ? nil : random.one(of: nodes), .client)
        let select: [[String]] =
            cluster.groups.map == nil ? [] : [["KV.GROUP", "SELECT", "\(group)"]]
        let committed: Int = (cluster.groups.hashes[group]?.count ?? 1) - 1
        send(select + [["KV.SNAPSHOT", "SAVE"]], on: connection) { [unowned self] result in
            guard result.replies.allSatisfy({ $0.errorCode == nil }),
                let index = result.replies.last?.integer
            else { return }
            if index < committed {
                cluster.violations.report(
                    "a backup has every write that was acknowledged before it began",
                    found: "index \(index) of group \(group)", expected: "at least \(committed)")
            }
            download(Int(index), of: group, after: [], on: connection)
        }
    }

    private func download(
        _ index: Int, of group: GroupNumber, after bytes: [UInt8], on connection: ClientConnection
    ) {
        send(
            [["KV.SNAPSHOT", "READ", "\(index)", "\(bytes.count)", "\(Self.partBytes)"]],
            on: connection
        ) { [unowned self] result in
            guard case .bulk(let part)? = result.replies.first else { return }
            guard part.count < Self.partBytes else {
                return download(index, of: group, after: bytes + part, on: connection)
            }
            restore(bytes + part, at: index, of: group)
        }
    }

    private func restore(_ bytes: [UInt8], at index: Int, of number: GroupNumber) {
        guard let group = cluster.group(number) else { return }
        var found: String = "another state"
        do {
            let hash: UInt64? = try group.restore(
                backup: bytes, random: SplitMix64(seed: random.next()))
            if hash != nil, hash == cluster.groups.hashes[number]?.dropFirst(index).first {
                return cluster.findings.exercise(.backups)
            }
        } catch {
            // kvcli verifies the file too, and tries another node.
            if (error as? RaftError)?.code == .logDamaged, !group.hitMembers.isEmpty { return }
            found = "\(error)"
        }
        cluster.violations.report(
            "a restored backup has the state of its index", found: found,
            expected: "the state of group \(number) after entry \(index)")
    }
}
