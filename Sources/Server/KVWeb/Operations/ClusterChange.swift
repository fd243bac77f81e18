// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// A change of the members or of the leader, which takes one command: `KV.MEMBER` or `KV.MOVELEADER`.
struct ClusterChange: WebOperation {
    let command: StoreCommand

    var isWrite: Bool { true }

    /// Responds with `{"leader": 2}`, or with `{"index": 17}` and the id of a member that was added.
    func proceed(after replies: [StoreReply]) throws(WebError) -> OperationStep {
        guard let reply = try replies.first?.checked() else { return .send([command]) }
        if let leader = reply.integer { return .respond(["leader": .integer(leader)]) }
        let numbers: [Int64] = reply.elements.compactMap(\.integer)
        return .respond(.object(zip(["index", "id"], numbers).map { ($0, .integer($1)) }))
    }
}
