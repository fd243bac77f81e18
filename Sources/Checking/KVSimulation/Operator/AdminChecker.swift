// SPDX-License-Identifier: Apache-2.0

import RESP
import RaftSimulation

/// Checks the replies to admin requests, and owns what earlier replies have said about the cluster.
struct AdminChecker {
    /// The kinds of request that got a valid reply other than a temporary error.
    private(set) var answered: Set<AdminRequest.Kind> = []
    /// The number of state hashes that were compared with one from another member.
    private(set) var comparedHashes = 0
    // The dictionaries are only looked up.
    private var hashes: [Int64: (hash: String, member: Int)] = [:]
    private var leaders: [String: String] = [:]
    private var snapshots: [Int: UInt64] = [:]

    /// The index of a member's newest snapshot in its latest `INFO`; 0 if there is none.
    func snapshot(of member: Int) -> UInt64 { snapshots[member] ?? 0 }

    /// Checks the replies from the member with the given id, one for each command of the request.
    /// - Returns: False if the member could not serve the request at the moment.
    mutating func check(
        _ replies: [Value], to request: AdminRequest, from member: Int
    ) throws(SimulationFailure) -> Bool {
        if replies.contains(where: { Self.isTemporary($0, for: request) }) { return false }
        if let expected = violation(replies, request, member) {
            throw SimulationFailure(
                property: "admin requests get valid replies",
                found: "member \(member) replied to \(request.commands) with \(replies)",
                expected: expected)
        }
        answered.insert(request.kind)
        return true
    }

    private static func isTemporary(_ reply: Value, for request: AdminRequest) -> Bool {
        guard case .error(let text) = reply else {
            // A member that is starting may have no status yet, so that the last section is empty.
            return request.kind == .info && reply.text?.hasSuffix("# Raft\r\n") == true
        }
        var prefixes = ["BUSY ", "CLUSTERDOWN ", "INDOUBT ", "LOADING ", "NOSPACE "]
        if request.kind == .readSnapshot {
            prefixes += ["NOSNAPSHOT ", "ERR invalid byte count"]
        } else if request.kind == .moveLeader, request.commands[0].count > 1 {
            // The successor may be a learner, or no member at the moment.
            prefixes += ["ERR unknown member", "ERR member"]
        }
        // The error of a refused EXEC quotes its cause.
        return text.isSkip
            || prefixes.contains {
                text.hasPrefix($0)
                    || text.hasPrefix("EXECABORT Transaction discarded because of: \($0)")
            }
    }

    /// Returns what was expected, or nil if the replies are valid.
    private mutating func violation(
        _ replies: [Value], _ request: AdminRequest, _ member: Int
    ) -> String? {
        func require(_ isValid: Bool, _ expected: String) -> String? { isValid ? nil : expected }
        let (first, words) = (replies[0], request.commands[0])
        switch request.kind {
        case .info: return violation(info: first.text ?? "", member)
        case .hash: return violation(hash: first.elements ?? [], member)
        case .age: return require(first == .null || first.integer ?? -1 >= 0, "an age or nil")
        case .moveLeader:
            return require(
                first.integer != nil && (words.count == 1 || words[1] == first.text),
                "the id of the requested leader")
        case .takeSnapshot: return require(first == .simpleString("OK"), "OK")
        case .readSnapshot:
            return require(
                Self.areSnapshotParts(replies, of: Int(words[4]) ?? 0),
                "at most the requested bytes, and none beyond the end of the file")
        case .listMembers:
            return require(Self.isMemberList(first), "distinct members, of which at most one leads")
        case .removeStranger:
            return require(
                first.text?.hasPrefix("ERR unknown member \(AdminRequest.stranger)") == true,
                "a refusal")
        case .findMaster:
            let address = first.elements?.compactMap(\.text) ?? []
            return require(
                first == .null || address.count == 2 && address[0].hasPrefix("member-"),
                "a member's address or nil")
        case .listClients:
            return require(Self.lists(replies[1], client: words[2]), "a list with this client")
        case .getConfig: return require(Self.isPolicy(first), "the eviction policy")
        case .listUsers:
            return require(first.elements?.map(\.text) == ["default"], "the default user")
        case .blockingPop: return require(first == .null, "nil after the timeout")
        case .transaction:
            let results = replies[4].elements ?? []
            return require(
                results.count == 2 && Self.lists(results[0], client: words[2])
                    && Self.isPolicy(results[1]), "a list with this client, and the policy")
        case .refusedTransaction:
            return require(
                replies[2].text?.hasPrefix("ERR ") == true
                    && replies[3].text?.hasPrefix("EXECABORT ") == true,
                "KV.HASH is refused, and the transaction is discarded")
        }
    }

    private mutating func violation(info: String, _ member: Int) -> String? {
        let lines = info.split(whereSeparator: \.isNewline)
        func field(_ name: String) -> String? {
            lines.first { $0.hasPrefix(name + ":") }.map { String($0.dropFirst(name.count + 1)) }
        }
        guard field("raft_id") == "\(member)", let term = field("raft_term"),
            let leader = field("raft_leader_id"),
            let snapshot = field("raft_snapshot_index").flatMap({ UInt64($0) })
        else { return "the Raft status of member \(member)" }
        snapshots[member] = snapshot
        guard leader != "0", let known = leaders.updateValue(leader, forKey: term), known != leader
        else { return nil }
        return "leader \(known), as in an earlier reply for term \(term)"
    }

    private mutating func violation(hash reply: [Value], _ member: Int) -> String? {
        guard reply.count == 2, let index = reply[0].integer, let hash = reply[1].text else {
            return "an index and a hash"
        }
        // A member without a state reports index 0 or hash 0.
        guard index > 0, hash.contains(where: { $0 != "0" }),
            let known = hashes.updateValue((hash, member), forKey: index)
        else { return nil }
        if known.member != member { comparedHashes += 1 }
        return known.hash == hash ? nil : "\(known.hash), as on member \(known.member)"
    }

    private static func areSnapshotParts(_ replies: [Value], of count: Int) -> Bool {
        guard case .bulk(let first) = replies[0], case .bulk(let second) = replies[1] else {
            return false
        }
        return first.count <= count && second.count <= count && replies[2] == .bulk([])
    }

    private static func isMemberList(_ reply: Value) -> Bool {
        guard let rows = reply.elements?.map({ $0.elements?.compactMap(\.text) ?? [] }),
            // In a hosted group, an address is the id of a host.
            rows.allSatisfy({ $0.count == 10 && ($0[7].hasPrefix("member-") || Int($0[7]) != nil) })
        else { return false }
        // An address names a machine. The cluster assigns ids independently of that.
        return Set(rows.map { $0[1] }).count == rows.count && rows.count { $0[5] == "1" } <= 1
    }

    private static func lists(_ reply: Value, client name: String) -> Bool {
        reply.text?.split(separator: " ").count { $0 == "name=\(name)" } == 1
    }

    private static func isPolicy(_ reply: Value) -> Bool {
        reply.elements?.map(\.text) == ["maxmemory-policy", "noeviction"]
    }
}
