// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The requests of one event-loop iteration, which a driver passes to its node.
package struct ServiceWork {
    /// A request's connection, and the id that its client has given it.
    package struct RequestID: Equatable, Sendable {
        let connection: Int
        let id: UInt64
    }

    /// The identity of a request, with which its reply finds the client.
    package struct Ticket: Sendable {
        let connection: Int
        let id: UInt64
        let byteCount: Int
        /// The size of a command in bytes, in the encoding in which it is proposed.
        var commandBytes: Int = 0
        /// The expected size of the command's output, which counts against the limits on unread outputs while the
        /// command runs.
        var reservedBytes: Int = 0
        /// The machine version that a command needs.
        var requiredVersion: MachineVersion = .first

        var request: RequestID { RequestID(connection: connection, id: id) }
    }

    package struct Query {
        package let ticket: Ticket
        package let consistency: ReadConsistency
        let name: String
        let argument: [UInt8]
    }

    /// The commands of all connections. Each has been decoded once to check it.
    package var batch = ProposalBatch()
    /// For each command of `batch`, in order, the ticket that routes its reply to the client.
    package var tickets: [Ticket] = []
    package var sessions: [(ticket: Ticket, lifetime: Interval)] = []
    package var queries: [Query] = []
    /// The queries whose clients no longer wait. They must still be answered.
    package var cancelled: [RequestID] = []
    /// True if the driver must pass the node's status to `update`.
    package var needsStatus = false
}

/// The reply to a request, other than a command's output.
package enum ServiceReply: Sendable {
    case session(SessionID)
    case answer([UInt8], LogIndex)
    case failure(ClientWire.Failure, String, at: LogIndex = .zero)

    package init(_ result: Result<SessionID, ProposalError>) {
        switch result {
        case .success(let id): self = .session(id)
        case .failure(let error): self.init(error)
        }
    }

    package init(_ error: ReadError) {
        self =
            switch error {
            case .overloaded: .failure(.overloaded, "too many reads are pending")
            case .stopped: .failure(.unavailable, "the member is stopping")
            case .unavailable, .deadlineExceeded, .cancelled:
                .failure(.unavailable, "no leader confirmed the read")
            }
    }

    init(_ error: ProposalError) {
        self =
            switch error {
            case .rejected(let rejection): Self.reply(to: rejection)
            case .outcomeUnknown: .failure(.unknown, "no majority confirmed the command in time")
            case .acknowledged:
                .failure(.unknown, "the client has already acknowledged the command")
            case .sessionEnded: .failure(.sessionEndedInDoubt, "the client's session has ended")
            case .executed(let index):
                .failure(
                    .outputLost,
                    "the output is too large to cache for a retry, or cannot be encoded", at: index)
            }
    }

    /// Creates the reply to a command that the node has rejected as malformed, although the service could decode it. If
    /// the command needs a machine version that is not active yet, the reply says so.
    init(rejecting required: MachineVersion, active: MachineVersion?) {
        guard let active, active < required else {
            self = Self.reply(to: .malformed)
            return
        }
        self = .failure(
            .versionNotActive,
            "the command needs machine version \(required), but version \(active) is active; upgrade all members first"
        )
    }

    private static func reply(to rejection: ProposalError.Rejection) -> ServiceReply {
        switch rejection {
        case .noLeader, .deadlineExceeded, .cancelled: .failure(.unavailable, "no leader is known")
        case .stopped: .failure(.unavailable, "the member is stopping")
        case .overloaded, .leaderBehind, .tooManyTokens:
            .failure(.overloaded, "too many commands are pending")
        case .tooLarge: .failure(.tooLarge, "the command exceeds the member's commandBytes")
        case .sessionEnded: .failure(.sessionEnded, "the client's session has ended")
        case .outOfWindow: .failure(.invalid, "the sequence number is outside the session's window")
        case .tokenMismatch: .failure(.invalid, "the token was used for another command")
        case .malformed:
            .failure(
                .rejectedByCluster,
                "the cluster rejected the command: either the leader's program cannot run it, or it crashed "
                    + "members and was skipped; the members' logs have the reason")
        }
    }
}

/// The queries that a service offers.
package struct QueryTable<Machine: StateMachine & ~Copyable>: Sendable {
    private var queries: [String: AnyRaftQuery<Machine>] = [:]

    /// - Throws: `.invalidConfiguration` if two queries have the same name.
    package init(_ list: [AnyRaftQuery<Machine>]) throws(RaftError) {
        for query in list where queries.updateValue(query, forKey: query.name) != nil {
            throw RaftError(
                .invalidConfiguration, "two queries have the name '\(query.name)'; rename one")
        }
    }

    var names: [String] { queries.keys.sorted() }

    package init(_ query: AnyRaftQuery<Machine>) { queries[query.name] = query }

    /// Binds a client's query to its argument. If the request is invalid or unauthorized, sends the client an
    /// error and returns `nil`.
    func prepare(
        _ request: ServiceWork.Query, _ engine: inout ServiceEngine
    ) -> AnyRaftQuery<Machine>.Bound? {
        guard let query = queries[request.name] else {
            let name = String(decoding: request.name.utf8.prefix(100), as: UTF8.self)
            engine.finish(
                request.ticket,
                .failure(
                    .unsupportedRequest,
                    "unknown query '\(name)'; pass it to the members' ClientService")
            )
            return nil
        }
        do throws(DecodingFailure) {
            let prepared: AnyRaftQuery<Machine>.Prepared = try query.prepare(request.argument)
            return engine.authorize(request, prepared.argument) ? prepared.read : nil
        } catch {
            engine.finish(
                request.ticket,
                .failure(
                    .unsupportedRequest, "invalid argument for query '\(query.name)': \(error)"))
            return nil
        }
    }
}
