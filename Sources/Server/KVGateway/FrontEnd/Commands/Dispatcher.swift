// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
package import RESP
internal import Raft

/// Checks that a connection may run a command now, and passes the command to its handler. It owns nothing.
enum Dispatcher {
    /// The most arguments of a command whose reply grows with each, and is made in one step.
    private static let maximumQuestions = 1024

    /// The commands that a subscribed RESP2 client may send. It could not tell other replies from messages.
    private static let subscriberCommands: [GatewayCommand] = [
        .subscribe, .unsubscribe, .psubscribe, .punsubscribe, .follow, .ping, .quit, .reset,
        .ssubscribe, .sunsubscribe,
    ]

    /// Starts a command.
    static func execute(
        _ arguments: RequestArguments, on connection: Connection,
        as identity: CommandIdentity = .none
    ) -> Step {
        guard let command = unsafe connection.context.commands.find(arguments[0]) else {
            defer { CallObserver.observe(nil, arguments, on: connection) }
            return TransactionCommands.reject(
                nil, ErrorText.unknownCommand(arguments), on: connection)
        }
        guard command.wordCounts.contains(arguments.count) else {
            defer { CallObserver.observe(command.id, arguments, on: connection) }
            return TransactionCommands.reject(
                command.id, KVError.wrongArity(command.id).text, on: connection)
        }
        let refusals = connection.info.refusalCount
        let isAudited = command.isAudited && connection.login.isAuthenticated
        let step =
            refusal(of: command, arguments, on: connection)
            ?? run(command, arguments, on: connection, as: identity)
        // A command that waits is started again.
        if connection.calls.needsObserver, case .done = step {
            CallObserver.observe(command.id, arguments, on: connection)
        }
        let isRefused: Bool = connection.info.refusalCount != refusals
        if isRefused { TransactionCommands.noteRefusal(of: arguments, on: connection) }
        if isAudited, case .done = step {
            AuditLog.record(arguments, on: connection, isRefused: isRefused)
        }
        return step
    }

    /// - Returns: nil if the command may run.
    @inline(__always)
    private static func refusal(
        of command: CommandTable.Command, _ arguments: RequestArguments, on connection: Connection
    ) -> Step? {
        let id = command.id
        if connection.login.isRestricted,
            let step = AccessControl.check(id, arguments, on: connection)
        {
            return step
        }
        if connection.subscriptions.isActive, connection.version == .resp2, !isForSubscribers(id) {
            return TransactionCommands.reject(id, ErrorText.notWhileSubscribed(id), on: connection)
        }
        if !connection.context.view.isServing, !id.spec.flags.contains(.loading),
            !MemberCommands.preparesBackup(arguments, on: connection)
        {
            let text = connection.context.view.unavailableError
            return TransactionCommands.reject(id, Array(text.utf8), on: connection)
        }
        if connection.context.view.successor != nil,
            let step = Redirection.check(id, arguments, on: connection)
        {
            return step
        }
        guard command.isNew else { return nil }
        let version = id.version(ofWords: arguments.count)
        if connection.context.view.supports(version) { return nil }
        return TransactionCommands.reject(
            id, Array(ErrorText.notInForce(id.name, version).utf8), on: connection)
    }

    private static func isForSubscribers(_ command: CommandID) -> Bool {
        guard case .gateway(let own) = command.spec.action else { return false }
        return subscriberCommands.contains(own)
    }

    @inline(__always)
    private static func run(
        _ command: CommandTable.Command, _ arguments: RequestArguments, on connection: Connection,
        as identity: CommandIdentity
    ) -> Step {
        if command.mayStore,
            let step = runAsStore(command.id, arguments, on: connection, as: identity)
        {
            return step
        }
        var id = command.id
        id.database = connection.database
        connection.info.lastCommand = id
        connection.calls.current = id.place
        if command.mayStore {
            id = SortRouting.command(for: id, arguments, on: connection, as: identity)
        }
        if command.isContainer {
            connection.routing?.target = .directory
            connection.calls.current = CallObserver.identify(id, arguments).index
            if !connection.transaction.isQueuing,
                ContainerCommands.handles(id, arguments, on: connection)
            {
                return ContainerCommands.run(id, arguments, on: connection)
            }
            if id.isScripting, case .none = identity,
                let step = ScriptingQueries.start(id, arguments, on: connection)
            {
                return step
            }
        }
        if let step = connection.routing?.prepare(id, arguments, as: identity) {
            return step
        }
        if connection.transaction.isQueuing,
            let step = TransactionCommands.queue(id, arguments, on: connection)
        {
            return step
        }
        switch command.kind {
        case .read, .write:
            if command.isBlocking, identity.mayWait, BlockingCommands.blocks(id, arguments) {
                return BlockingCommands.start(id, arguments, on: connection, as: identity)
            }
            return DataCommands.send(id, arguments, on: connection, as: identity)
        case .transaction: return TransactionCommands.exec(on: connection, as: identity)
        case .gateway: return runOwn(id, arguments, on: connection)
        }
    }

    /// Starts `GEORADIUS … STORE` as the write that it stands for.
    /// - Returns: nil if the command only reads.
    @inline(never)
    private static func runAsStore(
        _ id: CommandID, _ arguments: RequestArguments, on connection: Connection,
        as identity: CommandIdentity
    ) -> Step? {
        do throws(KVError) {
            guard RadiusStore.applies(to: id), arguments.hasStoreOption,
                let words = try RadiusStore.rewritten(id, arguments.all(from: 0))
            else {
                return nil
            }
            return RequestArguments.with(words) { execute($0, on: connection, as: identity) }
        } catch {
            return TransactionCommands.reject(id, error.text, on: connection)
        }
    }

    /// Starts a command that is not for the store.
    @inline(never)
    static func runOwn(_ id: CommandID, _ arguments: RequestArguments, on connection: Connection)
        -> Step
    {
        guard case .gateway(let own) = id.spec.action else {
            preconditionFailure("'\(id.name)' is for the store")
        }
        let isTooLong = arguments.count > maximumQuestions
        switch own {
        case .command where isTooLong && !CommandCommands.asksForKeys(arguments),
            .config where isTooLong, .info where isTooLong, .operations where isTooLong,
            .pubsub where isTooLong:
            return connection.refuse(
                ErrorText.tooManyArguments(id, limit: "\(maximumQuestions - 1)"))
        case .once: return SessionCommands.once(id, arguments, on: connection)
        case .idem: return SessionCommands.idem(id, arguments, on: connection)
        case .session: return SessionCommands.session(id, arguments, on: connection)
        case .multi: return TransactionCommands.multi(on: connection)
        case .discard: return TransactionCommands.discard(on: connection)
        case .watch: return TransactionCommands.watch(arguments, on: connection)
        case .unwatch: return TransactionCommands.unwatch(on: connection)
        case .revision: return TransactionCommands.revision(arguments, on: connection)
        case .subscribe: return PubSubCommands.subscribe(to: .channel, arguments, on: connection)
        case .psubscribe: return PubSubCommands.subscribe(to: .pattern, arguments, on: connection)
        case .unsubscribe:
            return PubSubCommands.unsubscribe(from: .channel, arguments, on: connection)
        case .punsubscribe:
            return PubSubCommands.unsubscribe(from: .pattern, arguments, on: connection)
        case .ssubscribe:
            return PubSubCommands.subscribe(to: .shardChannel, arguments, on: connection)
        case .sunsubscribe:
            return PubSubCommands.unsubscribe(from: .shardChannel, arguments, on: connection)
        case .pubsub: return PubSubCommands.pubsub(arguments, on: connection)
        case .follow: return PubSubCommands.watchChanges(arguments, on: connection)
        case .ping: return ConnectionCommands.ping(id, arguments, on: connection)
        case .echo: return connection.answer { unsafe $0.bulk(arguments[1], to: &$1) }
        case .hello: return ConnectionCommands.hello(arguments, on: connection)
        case .auth: return AccessControl.authenticate(arguments, on: connection)
        case .select: return ConnectionCommands.select(arguments, on: connection)
        case .readonly: return ConnectionCommands.readOnly(arguments, on: connection)
        case .readwrite: return ConnectionCommands.read(.linearizable, on: connection)
        case .reset: return ConnectionCommands.reset(connection)
        case .quit:
            defer { connection.beginClosing() }
            return connection.answerOK()
        case .client: return ClientCommands.client(arguments, on: connection)
        case .command: return CommandCommands.command(arguments, on: connection)
        case .config: return ConfigCommands.config(arguments, on: connection)
        case .acl: return ACLCommands.acl(arguments, on: connection)
        case .info: return connection.askInfo(arguments)
        case .operations(let command):
            return OperatorCommands.run(command, id, arguments, on: connection)
        case .time: return connection.ask(.time)
        case .hash: return connection.ask(.stateHash)
        case .age: return connection.ask(.stateAge)
        case .role: return connection.batch(.role(connection.info.view), arguments)
        case .clock: return MemberCommands.clock(arguments, on: connection)
        case .scrub: return MemberCommands.scrub(arguments, on: connection)
        case .region: return RegionCommands.region(arguments, on: connection)
        case .ship: return RegionCommands.ship(arguments, on: connection)
        case .snapshot: return MemberCommands.snapshot(arguments, on: connection)
        case .moveLeader: return MemberCommands.moveLeader(id, arguments, on: connection)
        case .member: return MemberCommands.member(arguments, on: connection)
        case .group: return GroupCommands.group(arguments, on: connection)
        case .forward: return GroupCommands.forward(on: connection)
        case .sentinel: return DiscoveryCommands.sentinel(arguments, on: connection)
        case .cluster: return DiscoveryCommands.cluster(arguments, on: connection)
        case .replconf: return ExportCommands.configure(arguments, on: connection)
        case .sync: return ExportCommands.sync(on: connection)
        case .psync: return ExportCommands.refuseReplica(connection)
        case .browser:
            // A web page is talking to this port. Nothing that it sends may run.
            connection.beginClosing()
            return .done
        }
    }
}

extension RequestArguments {
    /// The argument as an integer that is not negative.
    package func unsigned(at index: Int) -> UInt64? {
        integer(at: index).flatMap { UInt64(exactly: $0) }
    }

    /// The argument with its ASCII letters in lowercase. `String.lowercased()` would take longer than most commands.
    package func keyword(at index: Int) -> String {
        let bytes: UnsafeRawBufferPointer = unsafe self[index]
        return unsafe String(unsafeUninitializedCapacity: bytes.count) { text in
            for offset in 0..<bytes.count {
                let byte: UInt8 = unsafe bytes[offset]
                unsafe text[offset] = 0x41...0x5A ~= byte ? byte + 0x20 : byte
            }
            return bytes.count
        }
    }

    /// Copies of the arguments from an index on.
    package func all(from start: Int) -> [[UInt8]] { (start..<count).map { bytes(at: $0) } }
}

extension Connection {
    /// Answers with bytes that are already in the connection's version of RESP.
    func answer(encoded reply: [UInt8]) -> Step { answer { $1 += reply } }
}

extension ReplyWriter {
    /// Encodes a list of simple strings, as for `HELP`. The result is the same in RESP2 and RESP3.
    static func encode(lines: [String]) -> [UInt8] {
        ReplyWriter().encode { writer, out in
            writer.beginArray(lines.count, to: &out)
            for line in lines { writer.simpleString(line, to: &out) }
        }
    }

    /// The bytes that `write` appends.
    func encode(_ write: (ReplyWriter, inout [UInt8]) -> Void) -> [UInt8] {
        var bytes: [UInt8] = []
        write(self, &bytes)
        return bytes
    }
}
