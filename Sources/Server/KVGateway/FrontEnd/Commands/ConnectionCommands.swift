// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Handles the commands that test a connection or change its mode. It owns nothing.
enum ConnectionCommands {
    /// The largest `MAXAGE` in milliseconds.
    private static var maximumAge: Int64 { 86_400_000 }

    /// `PING [message]`
    static func ping(_ id: CommandID, _ arguments: RequestArguments, on connection: Connection)
        -> Step
    {
        guard arguments.count <= 2 else { return connection.refuse(.wrongArity(id)) }
        let isSubscriber = connection.subscriptions.isActive && connection.version == .resp2
        return connection.answer { writer, out in
            if isSubscriber {
                // The client expects only arrays.
                writer.beginArray(2, to: &out)
                writer.bulk("pong", to: &out)
                writer.bulk(arguments.count == 2 ? arguments.bytes(at: 1) : [], to: &out)
            } else if arguments.count == 2 {
                unsafe writer.bulk(arguments[1], to: &out)
            } else {
                writer.simpleString("PONG", to: &out)
            }
        }
    }

    /// `HELLO [version [AUTH user password] [SETNAME name]]`
    static func hello(_ arguments: RequestArguments, on connection: Connection) -> Step {
        var version = connection.version
        var name: String?
        var login: (user: User, password: PasswordHash)?
        if arguments.count > 1 {
            guard let number = arguments.integer(at: 1) else {
                return connection.refuse(ErrorText.protocolNotAnInteger)
            }
            guard let asked = Int(exactly: number).flatMap(ProtocolVersion.init(rawValue:)) else {
                return connection.refuse(ErrorText.unsupportedProtocol)
            }
            version = asked
        }
        var index = 2
        while index < arguments.count {
            let left = arguments.count - 1 - index
            if arguments.matches(index, "AUTH"), left >= 2 {
                let user = arguments.bytes(at: index + 1)
                login = AccessControl.verify(
                    user, arguments.bytes(at: index + 2), in: connection.context.view)
                if login == nil { return AccessControl.refuseLogin(as: user, on: connection) }
                index += 3
            } else if arguments.matches(index, "SETNAME"), left >= 1 {
                name = ClientCommands.printableName(arguments, index + 1)
                if name == nil { return connection.refuse(ErrorText.clientName) }
                index += 2
            } else {
                return connection.refuse(ErrorText.helloOption(arguments, index))
            }
        }
        if let login {
            connection.logIn(as: login.user, password: login.password)
            connection.login.since = connection.context.loginTime
        } else if !connection.login.isAuthenticated {
            return connection.refuse(ErrorText.helloWithoutPassword)
        }
        connection.version = version
        if let name { connection.info.name = name }
        return describeServer(to: connection)
    }

    private static func describeServer(to connection: Connection) -> Step {
        let id = Int64(connection.info.id)
        let isMaster = connection.info.view.seesMaster(onLeader: connection.context.view.isLeader)
        let version = connection.context.view.redisVersion
        let mode: String = connection.info.view.isClusterClient ? "cluster" : "standalone"
        return connection.answer { writer, out in
            writer.beginMap(7, to: &out)
            for word in ["server", "redis", "version", version, "proto"] {
                writer.bulk(word, to: &out)
            }
            writer.integer(Int64(writer.version.rawValue), to: &out)
            writer.bulk("id", to: &out)
            writer.integer(id, to: &out)
            for word in ["mode", mode, "role", isMaster ? "master" : "replica", "modules"] {
                writer.bulk(word, to: &out)
            }
            writer.beginArray(0, to: &out)
        }
    }

    /// `SELECT index`
    static func select(_ arguments: RequestArguments, on connection: Connection) -> Step {
        guard let index = arguments.integer(at: 1) else { return connection.refuse(.notAnInteger) }
        guard Int32(exactly: index) != nil else { return connection.refuse(ErrorText.notAnInt32) }
        guard let database = UInt8(exactly: index), database < KVStore.databaseCount else {
            return connection.refuse(.noDatabase)
        }
        guard database == 0 || connection.context.view.supports(StoreFeature.databases.version)
        else {
            return connection.refuse(
                ErrorText.notInForce("select \(database)", StoreFeature.databases.version))
        }
        connection.database = database
        return connection.answerOK()
    }

    /// `READONLY [MAXAGE ms]`
    static func readOnly(_ arguments: RequestArguments, on connection: Connection) -> Step {
        if arguments.count == 1 { return read(.stale, on: connection) }
        if arguments.count == 2 { return connection.refuse(ErrorText.wrongArity("readonly")) }
        guard arguments.count == 3, arguments.matches(1, "MAXAGE") else {
            return connection.refuse(.syntax)
        }
        guard let age = arguments.integer(at: 2), 0...maximumAge ~= age else {
            let expected = "0 to \(maximumAge) milliseconds"
            return connection.refuse(ErrorText.invalid("MAXAGE", arguments, 2, expected: expected))
        }
        return read(.recent(within: .milliseconds(UInt64(age))), on: connection)
    }

    /// Sets the consistency of the connection's following reads.
    static func read(_ consistency: ReadConsistency, on connection: Connection) -> Step {
        connection.consistency = consistency
        return connection.answerOK()
    }

    /// `RESET`
    static func reset(_ connection: Connection) -> Step {
        connection.endSubscriptions()
        OperatorCommands.stopMonitoring(connection)
        TransactionCommands.end(on: connection)
        connection.database = 0
        connection.routing?.selectedGroup = nil
        connection.version = .resp2
        connection.consistency = .linearizable
        connection.info.name = ""
        (connection.info.isNoEvict, connection.info.isNoTouch) = (false, false)
        connection.stopTracking()
        connection.modes.replies = .on
        connection.logIn(as: connection.context.view.anonymousUser)
        connection.login.since = connection.context.loginTime
        return connection.answer { $0.simpleString("RESET", to: &$1) }
    }
}
