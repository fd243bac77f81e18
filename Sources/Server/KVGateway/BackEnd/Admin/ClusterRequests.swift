// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
package import Raft

/// Asks the node about the cluster, or to change it, and writes the replies. It owns nothing.
package struct ClusterRequests {
    let member: MemberState

    /// Longer than an election takes, if a majority is reachable.
    private static var leaderTimeout: Interval { .seconds(1) }
    /// A member that has a leader hears from it sooner.
    private static var contactTimeout: Interval { .milliseconds(100) }

    /// Finds the topology for a Sentinel or Cluster command.
    ///
    /// Many clients give up if they are sent to a dead address, and the leader that this member knows may have just died. So
    /// the reply names only a leader that has confirmed a read after the request arrived.
    func findLeader(completion: @escaping (Topology) -> Void) {
        let answer: (MemberID?) -> Void = { [member] in completion(member.topology(ledBy: $0)) }
        probe(timeout: Self.leaderTimeout) { [member] isConfirmed in
            guard isConfirmed else { return answer(nil) }
            member.node.status { status in
                member.learn(status)
                answer(status.leader)
            }
        }
    }

    /// `KV.AGE`: a member in contact with a leader is up to date after a read. Any other reports when it last was.
    func findStateAge(_ ticket: Ticket) {
        probe(timeout: Self.contactTimeout) { [member] _ in
            member.node.status { status in
                let age = status.stateAge.map { Int64($0.nanoseconds / 1_000_000) }
                ticket.answer { if let age { $0.integer(age, to: &$1) } else { $0.null(to: &$1) } }
            }
        }
    }

    /// `CLUSTER INFO`
    func describeCluster(_ ticket: Ticket) {
        let text: String = ClusterInfo(
            isUp: member.status?.leader != nil && !member.isHalted,
            nodeCount: member.locate?().count ?? 0, epoch: "\(member.status?.term ?? .zero)"
        ).text(member.options.process.peerTraffic)
        ticket.answer { $0.verbatim(text, to: &$1) }
    }

    /// `CLUSTER MYID`, `SENTINEL MYID`
    func identify(_ ticket: Ticket) {
        ticket.answer { $0.bulk(member.nodeName ?? member.options.process.runID, to: &$1) }
    }

    /// `KV.MEMBER LIST`
    func listMembers(_ ticket: Ticket) {
        member.node.status { [member] status in
            let addresses = member.locate?() ?? []
            let peers = status.configuration?.members ?? []
            ticket.answer { writer, out in
                writer.beginArray(peers.count, to: &out)
                for peer in peers {
                    let client = addresses.first { $0.id == peer.id }.map {
                        ($0.host.contains(":") ? "[\($0.host)]" : $0.host) + ":\($0.port)"
                    }
                    let role = status.configuration?.standing(of: peer.id).rawValue ?? ""
                    let row: [String] = [
                        "id", "\(peer.id)", "role", role, "leads",
                        peer.id == status.leader ? "1" : "0", "peer", peer.address, "client",
                        client ?? "",
                    ]
                    writer.beginMap(row.count / 2, to: &out)
                    for cell in row { writer.bulk(cell, to: &out) }
                }
            }
        }
    }

    /// Replies with the index of the entry that starts the change, and the id and invitation of each new member.
    package static func answer(
        _ result: Result<MembershipOutcome, MembershipError>, _ ticket: Ticket
    ) {
        switch result {
        case .failure(let error): ticket.refuse(error.replyText)
        case .success(let outcome):
            ticket.answer { writer, out in
                writer.beginArray(1 + 2 * outcome.invitations.count, to: &out)
                writer.integer(Int64(outcome.index.rawValue), to: &out)
                for invitation in outcome.invitations {
                    var bytes = ByteWriter()
                    invitation.write(to: &bytes)
                    writer.integer(Int64(invitation.member.rawValue), to: &out)
                    writer.bulk(bytes.bytes, to: &out)
                }
            }
        }
    }

    /// Replies with the id of the new leader.
    func transferLeadership(to successor: MemberID?, _ ticket: Ticket) {
        member.node.transferLeadership(to: successor) { result in
            switch result {
            case .success(let leader): ticket.answer { $0.integer(Int64(leader.rawValue), to: &$1) }
            case .failure(let error): ticket.refuse("\(error.code) \(error)")
            }
        }
    }

    /// `KV.SCRUB STATUS`
    func describeDisk(_ ticket: Ticket) {
        member.node.status { status in
            let disk: DiskHealth = status.disk
            let fields: KeyValuePairs<String, Int> = [
                "running": disk.scrubPercent == nil ? 0 : 1, "percent": disk.scrubPercent ?? 0,
                "scrubs": disk.scrubCount,
                "age_seconds": Int(disk.scrubAge.nanoseconds / 1_000_000_000),
                "read_bytes": disk.scrubbedBytes, "found": disk.foundCount,
                "repaired": disk.repairedCount, "repairing": disk.repairingCount,
                "unrepaired": disk.unrepairedCount, "sent_bytes": disk.sentBytes,
                "received_bytes": disk.receivedBytes,
            ]
            ticket.answer { writer, out in
                writer.beginMap(fields.count, to: &out)
                for (name, value) in fields {
                    writer.bulk(name, to: &out)
                    writer.integer(Int64(value), to: &out)
                }
            }
        }
    }

    /// `KV.GROUP SKIP`
    func skipCommand(at position: CommandPosition, _ ticket: Ticket) {
        member.node.skipCommand(at: position) { result in
            switch result {
            case .success: ticket.answer { $0.append(.ok, to: &$1) }
            case .failure(.outcomeUnknown): ticket.refuse("INDOUBT \(SkipError.outcomeUnknown)")
            case .failure(let error): ticket.refuse("ERR \(error); not executed")
            }
        }
    }

    /// Calls back with whether a leader has confirmed a read in time.
    private func probe(timeout: Interval, _ done: @escaping (Bool) -> Void) {
        member.node.read(NodeRead(consistency: .linearizable, timeout: timeout)) { _, _ in
            done(true)
            return true
        } failure: { _ in
            done(false)
        }
    }
}

extension MembershipError {
    package var replyText: String { "\(code) \(self)" }

    fileprivate var code: String {
        switch self {
        case .outcomeUnknown: "INDOUBT"
        case .noLeader, .stopped: "CLUSTERDOWN"
        case .overloaded: "BUSY"
        case .unknownMember, .votesAlready, .learnsAlready, .unusableAddress, .addressInUse,
            .noVoterLeft, .tooMany, .outdated, .noMajority:
            "ERR"
        }
    }
}

extension TransferError {
    fileprivate var code: String {
        switch self {
        // The successor may still take over.
        case .notTakenOver: "INDOUBT"
        case .stopped: "CLUSTERDOWN"
        case .overloaded: "BUSY"
        case .unknownMember, .learner: "ERR"
        }
    }
}
