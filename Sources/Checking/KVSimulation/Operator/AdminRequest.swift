// SPDX-License-Identifier: Apache-2.0

import Raft

/// One request of a ``KVOperator``: commands that are sent together.
struct AdminRequest {
    enum Kind: CaseIterable {
        case info, hash, age, moveLeader, takeSnapshot, readSnapshot, listMembers, removeStranger
        case findMaster, listClients, getConfig, listUsers, blockingPop
        case transaction, refusedTransaction
    }

    /// The id of no member in any run.
    static let stranger = "99"

    let kind: Kind
    let commands: [[String]]

    /// - Parameters:
    ///   - name: A client name that no other request uses.
    ///   - members: The number of members that may exist.
    ///   - snapshot: The index of the member's newest snapshot when it was last asked; 0 if there was none.
    init(_ kind: Kind, name: String, members: Int, snapshot: UInt64, _ random: inout SplitMix64) {
        self.kind = kind
        let clients = [["CLIENT", "SETNAME", name], ["CLIENT", "LIST"]]
        let config = ["CONFIG", "GET", "maxmemory-policy"]
        switch kind {
        case .info: commands = [random.next(below: 2) == 0 ? ["INFO"] : ["INFO", "raft"]]
        case .hash: commands = [["KV.HASH"]]
        case .age: commands = [["KV.AGE"]]
        case .moveLeader:
            let successor = random.next(below: UInt64(members) + 1)
            commands = [["KV.MOVELEADER"] + (successor > 0 ? ["\(successor)"] : [])]
        case .takeSnapshot: commands = [["KV.SNAPSHOT"]]
        case .readSnapshot:
            let count = 1 << random.next(below: 12)
            commands = [0, count, 1 << 40].map {
                ["KV.SNAPSHOT", "READ", "\(snapshot)", "\($0)", "\(count)"]
            }
        case .listMembers: commands = [["KV.MEMBER", "LIST"]]
        // The leader refuses it. The simulator's own changes must be the only ones, because it starts the new members.
        case .removeStranger: commands = [["KV.MEMBER", "REMOVE", Self.stranger]]
        case .findMaster: commands = [["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "kvd"]]
        case .listClients: commands = clients
        case .getConfig: commands = [config]
        case .listUsers: commands = [["ACL", "USERS"]]
        // Nobody pushes to the list, so only a timer can end the wait.
        case .blockingPop: commands = [["BLPOP", "empty", "0.0\(1 + random.next(below: 9))"]]
        case .transaction: commands = [clients[0], ["MULTI"], clients[1], config, ["EXEC"]]
        case .refusedTransaction: commands = [["MULTI"], config, ["KV.HASH"], ["EXEC"]]
        }
    }
}
