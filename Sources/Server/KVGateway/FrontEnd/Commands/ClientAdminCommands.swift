// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Handles the subcommands of `CLIENT` that list, close or suspend the connections of this member. It owns nothing.
enum ClientAdminCommands {
    /// `CLIENT LIST [filter value …]`
    static func list(_ arguments: RequestArguments, on connection: Connection) -> Step {
        survey(.list, arguments, on: connection)
    }

    /// `CLIENT KILL address`, `CLIENT KILL filter value [filter value …]`
    static func kill(_ arguments: RequestArguments, on connection: Connection) -> Step {
        survey(arguments.count == 3 ? .killAddress : .kill, arguments, on: connection)
    }

    /// `CLIENT PAUSE milliseconds [WRITE | ALL]`
    static func pause(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let word = arguments.count == 4 ? arguments.keyword(at: 3) : "all"
        guard let pause = ClientPause(rawValue: word) else {
            return connection.refuse("ERR CLIENT PAUSE mode must be WRITE or ALL")
        }
        guard let timeout = arguments.integer(at: 2) else {
            return connection.refuse("ERR timeout is not an integer or out of range")
        }
        guard timeout >= 0 else { return connection.refuse("ERR timeout is negative") }
        guard !timeout.addingReportingOverflow(connection.context.clusterTime).overflow else {
            return connection.refuse("ERR timeout is out of range")
        }
        let request: ClientRequest = .pause(pause, milliseconds: UInt64(timeout))
        // A pause without a duration can only make a current one suspend more commands.
        let affectsNone: Bool = timeout == 0 && connection.context.view.pause == nil
        return change(request, isAwaited: !affectsNone, arguments, on: connection)
    }

    /// `CLIENT UNPAUSE`
    static func unpause(_ arguments: RequestArguments, on connection: Connection) -> Step {
        change(.unpause, isAwaited: connection.context.view.pause != nil, arguments, on: connection)
    }

    /// Runs a survey on the connections of one front end.
    static func run(
        _ survey: ClientSurvey, on connections: [Connection],
        completion: @escaping ([SurveyedClient]) -> Void
    ) {
        let matches: [Connection] = matches(of: survey, among: connections)
        if case .unblock(let withError) = survey.action, let connection = matches.first {
            let client: SurveyedClient = SurveyedClient(id: connection.info.id, line: "")
            guard let routing = connection.routing else { return completion([]) }
            return routing.unblock(withError: withError) {
                completion($0 ? [client] : [])
            }
        }
        let clients: [SurveyedClient] = matches.map { connection in
            let id = connection.info.id
            guard survey.action != .list else {
                return SurveyedClient(
                    id: id, line: ClientCommands.description(of: connection) + "\n")
            }
            // A client that kills itself still gets the reply.
            if id == survey.caller { connection.beginClosing() } else { connection.kill() }
            return SurveyedClient(id: id, line: "")
        }
        completion(clients)
    }

    private static func matches(of survey: ClientSurvey, among connections: [Connection])
        -> [Connection]
    {
        connections.filter {
            !$0.socket.isEvicted && survey.filter.matches($0, caller: survey.caller)
        }
    }

    /// Kills clients without a survey if the filter names only other, idle connections of the caller's front end.
    ///
    /// The back end has to drop a client's waiting requests before the reply, or it could still serve them afterwards.
    /// - Returns: nil if a survey is needed.
    private static func killLocally(
        _ survey: ClientSurvey, _ arguments: RequestArguments, on connection: Connection
    ) -> Step? {
        guard connection.replies.isSettled, let count = survey.filter.requiredIDs?.count,
            let named = connection.context.connections?.candidates(for: survey.filter),
            named.count == count, named.allSatisfy({ $0 !== connection && $0.replies.isSettled })
        else { return nil }
        let targets: [Connection] = matches(of: survey, among: named)
        for target in targets { target.kill() }
        AuditLog.record(arguments, on: connection, isRefused: false)
        // The next flush removes the targets, and the caller's later commands must not find them. With its share of the
        // queue used up, the caller waits for the back end's acknowledgement, and is then served after the targets.
        connection.chargeQueue(connection.context.options.maximumUnreadBytes)
        return connection.answer { $0.integer(Int64(targets.count), to: &$1) }
    }

    private static func survey(
        _ action: ClientSurvey.Action, _ arguments: RequestArguments, on connection: Connection
    ) -> Step {
        do throws(ClientCommandError) {
            let filter =
                action == .killAddress
                ? ClientFilter(address: arguments.string(at: 2))
                : try ClientFilter(
                    arguments, forKill: action == .kill, users: connection.context.view.users)
            let survey: ClientSurvey = ClientSurvey(
                action: action, filter: filter, caller: connection.info.id)
            // The HTTP API and the dashboard show each member's clients separately.
            let isHTTP: Bool = connection.login.endsWithPassword
            if action == .list, connection.context.options.clientScope == .cluster, !isHTTP {
                return connection.ask(.clientsOfCluster(survey, words: arguments.all(from: 0)))
            }
            guard action != .list else { return connection.inquire(.clients(survey), arguments) }
            return killLocally(survey, arguments, on: connection)
                ?? change(.survey(survey), isAwaited: true, arguments, on: connection)
        } catch {
            return connection.refuse(error.text)
        }
    }

    /// Sends a request, and records it in the audit log.
    /// - Parameter isAwaited: True if the connection's later commands have to wait for it.
    private static func change(
        _ request: ClientRequest, isAwaited: Bool, _ arguments: RequestArguments,
        on connection: Connection
    ) -> Step {
        let step: Step =
            isAwaited
            ? connection.ask(.clients(request), then: .changeLoad)
            : connection.batch(.clients(request), arguments)
        guard step == .done else { return .wait }
        AuditLog.record(arguments, on: connection, isRefused: false)
        return .done
    }
}
