// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Authenticates connections and checks their permissions against the ``MemberView``. It owns nothing.
enum AccessControl {
    /// Refuses a command that the connection's user may not run.
    /// - Returns: nil if the command is allowed.
    static func check(
        _ command: CommandID, _ arguments: RequestArguments, on connection: Connection
    )
        -> Step?
    {
        guard let user = connection.login.user else {
            if command.spec.flags.contains(.noAuth) { return nil }
            connection.calls.note(.rejected)
            return connection.refuse(ErrorText.authenticationRequired)
        }
        guard
            let refusal = unsafe user.refusal(
                of: command, count: arguments.count, argument: { unsafe arguments[$0] })
        else { return nil }
        // A denied CLIENT or CONFIG shows the kind of client just as well as one that runs.
        connection.info.view.noteDataCommand()
        let context: RefusalLog.Context = connection.transaction.isQueuing ? .transaction : .command
        let step = TransactionCommands.reject(
            command, ErrorText.refusal(refusal, of: user.name), on: connection)
        // As in Redis, an unknown subcommand is not logged. Client libraries send them to detect features.
        let isUnknown =
            arguments.count > 1 && !command.spec.subcommands.isEmpty
            && CallObserver.identify(command, arguments).index == command.place
        if isUnknown { return step }
        connection.log(
            .denied(
                refusal, context, user: user.name,
                client: ClientCommands.description(of: connection)), byteCount: arguments.extent)
        return step
    }

    /// `AUTH [user] password`
    static func authenticate(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let view = connection.context.view
        guard arguments.count <= 3 else { return connection.refuse(ErrorText.syntax) }
        if arguments.count == 2, view.users.defaultUser.rules.acceptsAnything(view.password) {
            return connection.refuse(ErrorText.noPassword)
        }
        let name = arguments.count == 3 ? arguments.bytes(at: 1) : User.defaultName
        guard let found = verify(name, arguments.bytes(at: arguments.count - 1), in: view) else {
            return refuseLogin(as: name, on: connection)
        }
        connection.logIn(as: found.user, password: found.password)
        connection.login.since = connection.context.loginTime
        return connection.answerOK()
    }

    /// Returns the user with this name, if the password is one of its own.
    static func verify(
        _ name: [UInt8], _ password: [UInt8], in view: MemberView
    ) -> (user: User, password: PasswordHash)? {
        let hash = PasswordHash(of: password)
        guard let user = view.users.user(named: name) else { return nil }
        if user.rules.accept(hash, view.password) { return (user, hash) }
        guard name == User.defaultName, hash == view.passwordAlias, let own = view.password,
            user.rules.accept(own, own)
        else { return nil }
        return (user, own)
    }

    static func refuseLogin(as name: [UInt8], on connection: Connection) -> Step {
        // The password may be right: this member does not know the latest users yet.
        guard connection.context.view.isServing else { return connection.refuse(ErrorText.loading) }
        connection.log(
            .denied(nil, .command, user: name, client: ClientCommands.description(of: connection)),
            byteCount: name.count)
        return connection.refuse(ErrorText.wrongPassword)
    }

    /// Applies changes of users and passwords to the open connections.
    static func review(
        _ connections: ConnectionTable, from old: MemberView, in context: FrontEndContext
    ) {
        let view: MemberView = context.view
        let hasOtherUsers = view.users !== old.users
        // Clients that came earlier were admitted by what the member knew then.
        let beginsServing = view.isServing && !old.isServing
        guard hasOtherUsers || beginsServing || view.password != old.password else { return }
        let slots: [UInt32]? =
            beginsServing || view.password != old.password
            ? nil : context.logins.slots(of: view.users.replacedUsers(of: old.users))
        for connection in slots?.compactMap({ connections[slot: $0] }) ?? connections.all {
            if hasOtherUsers { updateUser(of: connection, in: view) }
            if beginsServing || connection.login.endsWithPassword {
                recheckLogin(of: connection, in: view)
            }
        }
    }

    /// Ends a connection's login unless the client could log in again in the same way.
    static func recheckLogin(of connection: Connection, in view: MemberView) {
        guard connection.login.isAuthenticated, !connection.login.isStillValid(in: view) else {
            return
        }
        recheckRequests(of: connection, as: nil)
        if connection.login.password == nil, !connection.login.endsWithPassword {
            OperatorCommands.stopMonitoring(connection)
            connection.logIn(as: nil)
        } else {
            connection.beginClosing()
        }
    }

    /// A request can wait in the back end for as long as its client does not read. It must not outlast its permission.
    private static func recheckRequests(of connection: Connection, as user: User?) {
        if !connection.replies.isSettled { connection.notify(.permissionsChanged(user)) }
    }

    private static func updateUser(of connection: Connection, in view: MemberView) {
        guard let user = connection.login.user else {
            return connection.logIn(as: view.anonymousUser)
        }
        guard let changed = view.users.user(named: user.name), changed.origin == user.origin else {
            recheckRequests(of: connection, as: nil)
            return connection.beginClosing()
        }
        guard changed !== user else { return }
        connection.logIn(as: changed, password: connection.login.password)
        if !changed.mayDoEverything { recheckRequests(of: connection, as: changed) }
        // The queued commands were checked against other rules.
        connection.transaction.abort()
        if !connection.subscriptions.arePermitted(for: changed) { connection.beginClosing() }
        if connection.calls.isMonitor, !OperatorCommands.mayMonitor(changed) {
            connection.evict(.monitorDenied)
        }
    }
}

extension FrontEndContext {
    /// The value of ``Login/since`` for a login that happens now.
    var loginTime: UInt64 {
        options.process.currentTime.map { $0().nanoseconds / 1_000_000 } ?? now
    }
}
