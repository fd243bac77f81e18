// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Finds the answers to ``Inquiry`` requests. It owns no state of its own.
///
/// The request stays deferred until its answer is known, so the connection's later requests wait behind it.
struct Inquiries {
    let member: MemberState
    let memory: ClientMemory
    let reads: ReadBatcher
    let waits: DurabilityWaits
    let control: ClientControl
    let idleTimes: IdleTimes

    /// Answers the request, or has its client scheduled when the answer is known.
    func answer(_ shared: SharedInquiry, _ ticket: Ticket) -> Step {
        if case .new = shared.state {
            let (client, byteCount): (Client, Int) = (ticket.client, expectedBytes(shared.inquiry))
            guard byteCount == 0 || memory.reserve(byteCount, for: client) else { return .wait }
            client.reserved.expected += byteCount
            client.outbox.charge(client)
            shared.state = .started
            find(shared.inquiry, for: ticket) { reply in
                shared.state = .answered(reply)
                client.reserved.expected -= byteCount
                client.outbox.charge(client)
                client.scheduleIfWaiting()
            }
        }
        guard case .answered(let reply) = shared.state else { return .wait }
        shared.requestCount -= 1
        // The deferred requests keep the object for longer.
        if shared.requestCount == 0 { shared.state = .new }
        if case .buffer(let bytes) = reply {
            ticket.answer(byteCount: bytes.count) { $1 += bytes }
        } else {
            ticket.send(reply)
        }
        return .done
    }

    /// The memory to reserve for an answer. That of `FUNCTION` may contain the code of all libraries.
    private func expectedBytes(_ inquiry: Inquiry) -> Int {
        guard case .functions = inquiry else { return 0 }
        return member.node.inspect { $0.libraryFigures.bytes }
    }

    /// Calls `completion` once, now or later, unless the client has gone.
    private func find(_ inquiry: Inquiry, for ticket: Ticket, completion: @escaping (Reply) -> Void)
    {
        let writer: ReplyWriter = ReplyWriter(version: ticket.version)
        let output: (KVReply) -> Void = { reply in
            if case .error = reply { return completion(.output(reply)) }
            completion(.buffer(writer.encode { $0.append(reply, to: &$1) }))
        }
        func read(_ body: @escaping (borrowing KVStore) -> KVReply) {
            reads.add(for: ticket, .linearizable) { store in
                output(body(store))
            } fail: { error in
                completion(.refused(Array(error.replyText.utf8)))
            }
        }
        switch inquiry {
        case .users(let question):
            read { [member] in question.answer(from: $0.users, password: member.view.password) }
        case .functions(let command, let arguments):
            read { $0.describeFunctions(command, arguments: arguments) }
        case .leader(let question, let view):
            ClusterRequests(member: member).findLeader { topology in
                completion(
                    .buffer(writer.encode { topology.answer(question, for: view, $0, to: &$1) }))
            }
        case .durability(let request): waits.begin(request, for: ticket.client, completion: output)
        case .clients(let survey):
            control.list(survey) { text in
                completion(.buffer(writer.encode { $0.verbatim(text, to: &$1) }))
            }
        case .idleTime(let key): idleTimes.find(for: key, completion: output)
        }
    }
}
