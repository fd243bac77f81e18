// SPDX-License-Identifier: Apache-2.0

public import Raft

// Queries that run on a read view.
extension RaftQuery where Machine: Copyable {
    /// Creates a query that runs on a read view, while commands and other queries go on.
    /// - Parameters:
    ///   - name: The name that identifies the query on the wire.
    ///   - machine: The type of the state machine that provides the view.
    ///   - body: Computes the answer from the view, the argument and the cluster time. It runs on a thread that may
    ///     block, and must not keep the view.
    /// - Throws: Nothing. The client gets an error of `body` as ``RaftClientError/Code/invalidRequest``, with its description.
    ///   If the error reports damage, the client asks another member instead.
    public convenience init<Store: ReadViewStateMachine>(
        _ name: String, viewOf machine: Store.Type,
        _ body: @escaping @Sendable (Store.ReadView, Argument, ReadContext) throws -> Answer
    ) where Machine == Durable<Store> {
        // Twice the number of views, so that the next queries are confirmed while the current ones run.
        let limit: Int = 2 * Store.readViewLimit
        self.init(named: name) { argument in
            .onView(
                ViewRead(limit: limit) { node, consistency, watching, completion in
                    node.startQuery(consistency) {
                        (view: Store.ReadView, context: ReadContext) throws -> ServiceReply in
                        var damage: RaftError?
                        let reply: ServiceReply = watching {
                            do {
                                let answer: Answer = try body(view, argument, context)
                                return Self.reply(of: name, with: answer, at: context)
                            } catch {
                                damage = RaftError.damageReport(in: error)
                                return Self.refusal(of: name, for: error)
                            }
                        }
                        // The node then starts a repair, and fails the query as unavailable.
                        if let damage { throw damage }
                        return reply
                    } completion: {
                        completion(ServiceReply(viewQuery: $0))
                    }
                })
        }
    }

    /// Creates a query without an argument that runs on a read view, while commands and other queries go on.
    /// - Parameters:
    ///   - name: The name that identifies the query on the wire.
    ///   - machine: The type of the state machine that provides the view.
    ///   - body: Computes the answer from the view and the cluster time. It runs on a thread that may block, and must
    ///     not keep the view.
    /// - Throws: Nothing. The client gets an error of `body` as ``RaftClientError/Code/invalidRequest``, with its description.
    ///   If the error reports damage, the client asks another member instead.
    public convenience init<Store: ReadViewStateMachine>(
        _ name: String, viewOf machine: Store.Type,
        _ body: @escaping @Sendable (Store.ReadView, ReadContext) throws -> Answer
    ) where Machine == Durable<Store>, Argument == NoQueryArgument {
        self.init(name, viewOf: machine) { view, _, context in try body(view, context) }
    }

    /// Implements a query that a ``RemoteMachine`` declares, on a read view.
    /// - Parameters:
    ///   - declaration: The query that clients use.
    ///   - machine: The type of the state machine that provides the view.
    ///   - body: Computes the answer from the view, the argument and the cluster time.
    /// - Throws: Nothing. The client gets an error of `body` as ``RaftClientError/Code/invalidRequest``, with its description.
    ///   If the error reports damage, the client asks another member instead.
    public convenience init<Remote: RemoteMachine, Store: ReadViewStateMachine>(
        implementing declaration: RaftQuery<Remote, Argument, Answer>, viewOf machine: Store.Type,
        _ body: @escaping @Sendable (Store.ReadView, Argument, ReadContext) throws -> Answer
    )
    where Machine == Durable<Store>, Remote.Command == Store.Command, Remote.Output == Store.Output
    {
        self.init(declaration.name, viewOf: machine, body)
    }

    /// Implements a query without an argument that a ``RemoteMachine`` declares, on a read view.
    /// - Parameters:
    ///   - declaration: The query that clients use.
    ///   - machine: The type of the state machine that provides the view.
    ///   - body: Computes the answer from the view and the cluster time.
    /// - Throws: Nothing. The client gets an error of `body` as ``RaftClientError/Code/invalidRequest``, with its description.
    ///   If the error reports damage, the client asks another member instead.
    public convenience init<Remote: RemoteMachine, Store: ReadViewStateMachine>(
        implementing declaration: RaftQuery<Remote, Argument, Answer>, viewOf machine: Store.Type,
        _ body: @escaping @Sendable (Store.ReadView, ReadContext) throws -> Answer
    )
    where
        Machine == Durable<Store>, Remote.Command == Store.Command, Remote.Output == Store.Output,
        Argument == NoQueryArgument
    {
        self.init(declaration.name, viewOf: machine, body)
    }
}

extension ServiceReply {
    /// Creates the reply to a query on a read view, which may not have run.
    fileprivate init(viewQuery result: Result<ServiceReply, any Error>) {
        switch result {
        case .success(let reply): self = reply
        // The code `unavailable` would make the client leave this member.
        case .failure(ReadError.cancelled): self = .failure(.invalid, "the query was cancelled")
        case .failure(let error as ReadError): self.init(error)
        case .failure(let error):
            self = .failure(.unavailable, "the member cannot open a read view: \(error)")
        }
    }
}
