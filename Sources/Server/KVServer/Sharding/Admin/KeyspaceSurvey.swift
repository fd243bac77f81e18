// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// The figures of `INFO keyspace`, for one store or added up. The names are part of the node protocol.
struct GroupKeyspace: Codable {
    private struct Database: Codable {
        let number: Int
        let keys: Int
        let expires: Int
        let hashesWithExpiry: Int
        /// In milliseconds. Nodes before release 0.5 do not send it.
        let averageTTL: Int?
    }

    private var databases: [Database] = []
    /// The number of hash slots and whole databases that the figures cover.
    private(set) var coverage: Int = 0

    init() {}

    init(of store: borrowing KVStore, at now: Int64) {
        for space in store.keyspace {
            databases.append(
                Database(
                    number: space.database, keys: space.keys, expires: space.keysWithDeadline,
                    hashesWithExpiry: store.fieldExpiryStatistics(in: UInt8(space.database)).hashes,
                    averageTTL: store.averageTTL(in: UInt8(space.database), at: now)))
        }
        coverage = store.slots.map { Self.coverage(of: $0.group, $0.owners) } ?? 0
    }

    static func coverage(of group: GroupNumber, _ owners: SlotOwners) -> Int {
        owners.count(of: group) + owners.databases(of: group).count
    }

    /// Answers with a replica's figures. They are current if its leader confirms a read in time.
    static func measure(_ backEnd: BackEnd, _ answer: @escaping (KVReply?) -> Void) {
        guard backEnd.hasCaughtUp else { return answer(nil) }
        let member: MemberState = backEnd.member
        let send: (borrowing KVStore) -> Void = {
            answer(.bytes(.encoding(GroupKeyspace(of: $0, at: member.clusterTime))))
        }
        guard member.status?.leader != nil else { return member.node.withStore(send) }
        member.node.read(NodeRead(consistency: .linearizable, timeout: .milliseconds(200))) {
            store, _ in
            send(store)
            return true
        } failure: { _ in
            member.node.withStore(send)
        }
    }

    mutating func add(_ other: GroupKeyspace) {
        databases += other.databases
        coverage &+= other.coverage
    }

    var infoLines: [(name: String, value: String)] {
        (0..<KVStore.databaseCount).compactMap { number in
            guard databases.contains(where: { $0.number == number }) else { return nil }
            func sum(_ field: (Database) -> Int) -> Int {
                databases.filter { $0.number == number }.map(field).reduce(0, &+)
            }
            let (keys, expires, hashes): (Int, Int, Int) = (
                sum(\.keys), sum(\.expires), sum(\.hashesWithExpiry)
            )
            let ttlSum: Double = databases.filter { $0.number == number }.reduce(0) {
                $0 + Double($1.averageTTL ?? 0) * Double($1.expires)
            }
            let ttl: Int = Int(max(0, min(ttlSum / Double(max(1, expires)), 9e18)))
            // Older exporters skip a line that has `subexpiry`.
            let suffix: String = hashes == 0 ? "" : ",subexpiry=\(hashes)"
            return keys == 0
                ? nil : ("db\(number)", "keys=\(keys),expires=\(expires),avg_ttl=\(ttl)" + suffix)
        }
    }
}

/// Collects `INFO keyspace` from all groups, or for a cluster client from those that the node leads. It owns nothing.
struct KeyspaceSurvey {
    typealias Lines = [(name: String, value: String)]

    let calls: GroupCalls
    let coversAllGroups: Bool

    /// Health checks send `INFO`, so it marks the figures instead of failing.
    static var incomplete: Lines { [("kvd_keyspace_incomplete", "1")] }

    /// - Parameter attempts: How often to ask while slots are between two groups.
    func run(attempts: Int = 10, _ completion: @escaping (Lines) -> Void) {
        guard let table = calls.table else { return completion(Self.incomplete) }
        let owners: SlotOwners = table.map.owners
        let groups: [RoutingTable.Group] = table.groups.filter {
            owners.includes($0.id) && (coversAllGroups || $0.leader == table.node)
        }
        let expected: Int = groups.reduce(0) { $0 + GroupKeyspace.coverage(of: $1.id, owners) }
        var (sum, answerCount): (GroupKeyspace, Int) = (GroupKeyspace(), 0)
        let all: Countdown = Countdown {
            guard sum.coverage != expected else { return completion(sum.infoLines) }
            guard answerCount == groups.count, attempts > 1 else {
                return completion(sum.infoLines + Self.incomplete)
            }
            calls.after(milliseconds: 20) { run(attempts: attempts - 1, completion) }
        }
        for group in groups {
            guard let node = group.replicas.first else { continue }
            all.enter()
            calls.ask(.keyspace, of: group.id, on: node, timeout: 1000) { reply in
                if case .bytes(let bytes) = reply, let part = try? bytes.decoded() as GroupKeyspace
                {
                    sum.add(part)
                    answerCount += 1
                }
                all.leave()
            }
        }
        all.leave()
    }
}
