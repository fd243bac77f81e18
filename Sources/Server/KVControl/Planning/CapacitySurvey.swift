// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// A node's `--max-memory`, and the sizes of its replicas. The names are part of node protocol 2.
struct NodeCapacity: Codable, Sendable {
    struct Replica: Codable, Sendable {
        let group: GroupNumber
        let bytes: Int
        /// The parts of `bytes` that are in the databases 1 to 15; nil if there are none.
        var databases: [Database]?
    }

    struct Database: Codable, Sendable {
        let number: UInt8
        let bytes: Int
    }

    let limit: Int?
    /// True if the node's policy can evict nearly all of its keys.
    let evicts: Bool
    let replicas: [Replica]
}

extension NodeCapacity {
    init(_ dataLimit: DataLimit, _ reports: [GroupReport]) {
        let keys: Int = reports.reduce(0) { $0 + $1.statistics.keys }
        let keysWithTTL: Int = reports.reduce(0) { $0 + $1.statistics.keysWithDeadline }
        limit = dataLimit.own
        let policy: EvictionPolicy = dataLimit.policy
        evicts = policy.evictsAllKeys || policy != .noEviction && 10 * keysWithTTL > 9 * keys
        // A replica that has yet to load its data does not know its size.
        replicas = reports.filter { $0.isServing || $0.statistics.keys > 0 }.map {
            let databases: [Database] = $0.databases.filter { $0.database != 0 }.map {
                Database(number: UInt8($0.database), bytes: $0.datasetBytes)
            }
            return Replica(
                group: $0.group, bytes: $0.statistics.datasetBytes,
                databases: databases.isEmpty ? nil : databases)
        }
    }
}

/// Owns what the directory's leader has recently learned about the nodes' memory.
final class CapacitySurvey {
    private(set) var room: NodeRoom = .unlimited
    private let member: MemberState
    private let calls: GroupCalls
    /// In milliseconds.
    private var validUntil: UInt64 = 0
    private var isAsking: Bool = false

    init(_ member: MemberState, _ calls: GroupCalls) { (self.member, self.calls) = (member, calls) }

    /// Asks the nodes again if their answers are old.
    /// - Returns: False until they have answered.
    func refresh(_ present: [MemberID]) -> Bool {
        guard member.now >= validUntil else { return true }
        guard !exchange(&isAsking, with: true) else { return false }
        Self.ask(present, member, calls) { [self] in
            (room, isAsking, validUntil) = ($0, false, member.now + 2000)
        }
        return !isAsking
    }

    /// Asks some nodes once. A node that does not answer has no room.
    /// - Parameter completion: Called at once if the cluster's machine version is too old for the question.
    static func ask(
        _ nodes: [MemberID], _ member: MemberState, _ calls: GroupCalls,
        completion: @escaping (NodeRoom) -> Void
    ) {
        guard member.view.supports(.selfHealing) else { return completion(.unlimited) }
        var answers: [(node: MemberID, capacity: NodeCapacity)] = []
        let all: Countdown = Countdown { completion(NodeRoom(answers)) }
        for node in nodes {
            calls.ask(.capacity, of: .directory, on: node, timeout: 1000, in: all) { reply in
                guard let capacity = reply?.decoded(as: NodeCapacity.self) else { return }
                answers.append((node, capacity))
            }
        }
        all.leave()
    }
}
