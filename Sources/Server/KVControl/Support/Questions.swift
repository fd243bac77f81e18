// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

extension GroupCalls {
    /// Asks one of several replicas. The countdown does not end before `completion` has returned.
    func ask(
        _ question: GroupQuestion, of group: GroupNumber, on node: MemberID,
        timeout: UInt64 = GroupCalls.timeout, in all: Countdown,
        completion: @escaping (KVReply?) -> Void = { _ in }
    ) {
        all.enter()
        ask(question, of: group, on: node, timeout: timeout) { reply in
            completion(reply)
            all.leave()
        }
    }
}

extension KVReply {
    /// The value that an answer has as CBOR; nil if it has none.
    func decoded<Value: Decodable>(as _: Value.Type) -> Value? {
        guard case .bytes(let bytes) = self else { return nil }
        return try? bytes.decoded() as Value
    }
}
