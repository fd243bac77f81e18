// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft
internal import SwiftRaftNumerics

/// Decides where a command runs in a sharded cluster, before its usual handler sends it. It owns nothing.
enum SlotDispatcher {
    /// - Returns: nil if the command's handler is to run. Its request then goes to ``ConnectionRouter/next``.
    @inline(never)
    static func prepare(
        _ id: CommandID, _ arguments: RequestArguments, on connection: Connection,
        _ router: ConnectionRouter, as identity: CommandIdentity
    ) -> Step? {
        var id: CommandID = id
        id.database = connection.transaction.database ?? connection.database
        // Cluster clients know only where database 0 is.
        router.next = (.directory, router.forwards || id.database != 0)
        guard let table = connection.context.view.routing else { return nil }
        let command: RoutedCommand = RoutedCommand(
            id: id, connection: connection, router: router, table: table)
        switch id.kind {
        case .read, .write:
            if id.isScript, let step = ScriptRegistrations.prepare(command, arguments) {
                return step
            }
            let use: SlotUse = unsafe SlotUse(of: id, count: arguments.count) {
                unsafe arguments[$0]
            }
            let step: Step? = command.route(use, arguments, as: identity)
            if step != .wait { router.scripts.endCommand() }
            return step
        case .transaction:
            guard connection.transaction.isQueuing, !connection.transaction.isAborted else {
                return nil
            }
            if connection.transaction.changesDefinitions { return command.routeDefinitions() }
            guard !connection.transaction.spansSlots else { return command.routeByKeys() }
            return connection.transaction.slot.map { command.route(to: $0) }
                ?? command.routeToDirectory()
        case .gateway:
            guard case .gateway(let own) = id.spec.action else { return nil }
            return command.route(own, arguments)
        }
    }

    /// `CLUSTER COUNTKEYSINSLOT slot`, `CLUSTER GETKEYSINSLOT slot count`
    static func listSlot(
        _ arguments: RequestArguments, on connection: Connection, _ router: ConnectionRouter
    ) -> Step {
        guard let table = connection.context.view.routing,
            let id = CommandID(named: Array("kv.slotkeys".utf8)),
            let slot = arguments.unsigned(at: 2), slot < KeySlot.count,
            arguments.count == 3 || arguments.unsigned(at: 3) != nil
        else { return connection.refuse("ERR Invalid slot or number of keys") }
        router.next.isForwarded = true
        let command: RoutedCommand = RoutedCommand(
            id: id, connection: connection, router: router, table: table)
        let count: [UInt8] = arguments.count == 3 ? Array("COUNT".utf8) : arguments.bytes(at: 3)
        return command.route(to: UInt16(slot)) ?? command.send([[], arguments.bytes(at: 2), count])
    }
}

/// A command that is being routed.
struct RoutedCommand {
    let id: CommandID
    let connection: Connection
    let router: ConnectionRouter
    let table: RoutingTable

    @inline(__always)
    func route(_ use: SlotUse, _ arguments: RequestArguments, as identity: CommandIdentity) -> Step?
    {
        switch use {
        case .slot(let slot): return connection.transaction.isQueuing ? join(slot) : route(to: slot)
        case .none where connection.transaction.isQueuing:
            guard DefinitionCommands.handles(id) else { return nil }
            if definitionScope(arguments) == .groups {
                connection.transaction.changesDefinitions = true
            }
            return nil
        case .none
        where id.dropsIndex && arguments.count == 3 && arguments.matches(2, "DD")
            && table.supportsDatabases:
            guard connection.replies.isSettled else { return .wait }
            return routeByKeys()
                ?? DefinitionCommands.dropIndexWithKeys(id, arguments, on: connection, as: identity)
        case .none:
            if let scope = definitionScope(arguments) { router.next.target = .definitions(scope) }
            return routeToDirectory()
        case .refused(.crossSlot) where allowsSeveralSlots:
            return connection.transaction.isQueuing ? joinSeveralSlots() : routeByKeys()
        case .severalDatabases:
            guard table.supportsDatabases else { return rejectDatabases() }
            return connection.transaction.isQueuing ? joinSeveralSlots() : routeByKeys()
        case .refused(let error): return TransactionCommands.reject(id, error.text, on: connection)
        case .readsAll, .flushes:
            // Only a transaction over all groups has a retry record.
            if identity.retryIdentity.isSome, table.supportsDatabases { return routeByKeys() }
            let mayLock: Bool =
                router.next.isForwarded && table.supportsDatabases && id.name != "scan"
                && !id.spec.usesIndexes
            if connection.transaction.isQueuing {
                return mayLock ? joinSeveralSlots() : reject(ErrorText.notInShardedTransaction(id))
            }
            if use == .flushes, mayLock || table.supportsDatabases && !asksEachMaster {
                return routeByKeys()
            }
            return id.name == "scan" ? scan(arguments) : routeToAllGroups(isRead: use == .readsAll)
        }
    }

    func route(_ own: GatewayCommand, _ arguments: RequestArguments) -> Step? {
        let isQueuing: Bool = connection.transaction.isQueuing
        switch own {
        case .watch where !isQueuing:
            // Different groups reply in any order, and a later outcome for a key replaces an earlier one.
            guard connection.transaction.pendingWatches.isEmpty else { return .wait }
            guard case .slot(let slot) = databaseSlot.map(SlotUse.slot) ?? slots(of: arguments)
            else {
                guard allowsSeveralSlots else { return reject(KVError.crossSlot.message) }
                return routeByKeys() ?? joinSeveralSlots()
            }
            return route(to: slot) ?? join(slot)
        case .revision:
            let slot: UInt16 = unsafe databaseSlot ?? KeySlot.of(arguments[1])
            return isQueuing ? join(slot) : route(to: slot)
        case .ssubscribe where !isQueuing:
            let subscriber: ShardSubscriber = ShardSubscriber(command: self)
            if case .slot(let slot) = slots(of: arguments) { return subscriber.subscribe(in: slot) }
            guard router.forwards, arguments.count <= 1025, arguments.extent <= 256 << 10 else {
                return reject(KVError.crossSlot.message)
            }
            return subscriber.subscribeToNext(of: arguments)
        case .select where arguments.integer(at: 1) != 0 && !table.supportsDatabases:
            return rejectDatabases()
        case .client
        where arguments.count > 2 && arguments.matches(1, "TRACKING") && arguments.matches(2, "ON"):
            return table.supportsHealing
                ? nil
                : reject(ErrorText.notInForce("client tracking", StoreFeature.selfHealing.version))
        case .operations(.wait), .operations(.waitForDisks):
            guard table.supportsHealing else {
                return reject(ErrorText.notInForce(id.name, StoreFeature.selfHealing.version))
            }
            guard connection.replies.isSettled else { return .wait }
            if let lost = router.placer.groupsToWaitFor(table).first(where: \.replicas.isEmpty) {
                return reject(ErrorText.unreachable(lost.id))
            }
            router.next.target = .writtenGroups
            return nil
        case .sentinel:
            // The Sentinel ports of older nodes do not forward.
            guard table.supportsDatabases else {
                return reject(ErrorText.notInForce(id.name, StoreFeature.shardedGuarantees.version))
            }
            return table.places.contains { $0.sentinelAddress != nil }
                ? nil : reject(ErrorText.noSentinelPort)
        case .sync where router.selectedGroup == nil:
            // A cluster client would expect only this node's keys. A snapshot of all groups needs their majorities.
            guard router.forwards, table.supportsDatabases, !table.isStandby,
                connection.consistency == .linearizable
            else {
                return reject(
                    ErrorText.notWhenSharded("SYNC")
                        + " on this connection; use kvcli export, or the proxy port of a primary")
            }
            return nil
        // The directory's snapshot alone must not pass for a backup. The HTTP API reads one of all groups.
        case .snapshot where router.selectedGroup == nil && arguments.count > 1:
            let isHTTP: Bool = connection.login.endsWithPassword
            return isHTTP && arguments.matches(1, "READ") && table.supportsDatabases
                && !table.isStandby ? nil : reject(ErrorText.snapshotOfOneGroup)
        case .sync, .snapshot, .scrub, .clock, .hash, .age, .moveLeader:
            guard let group = router.selectedGroup, group != .directory, !isQueuing else {
                return nil
            }
            guard connection.replies.isSettled else { return .wait }
            router.next.target = .replica(group)
            return nil
        case .once, .idem, .session, .multi, .discard, .watch, .unwatch, .ping, .echo, .hello,
            .auth,
            .client, .select, .readonly, .readwrite, .reset, .quit, .command, .config, .info, .time,
            .member, .operations, .group, .region, .ship, .forward, .acl, .subscribe, .unsubscribe,
            .psubscribe,
            .punsubscribe,
            .ssubscribe, .sunsubscribe, .pubsub, .follow, .cluster, .role, .replconf, .psync,
            .browser:
            return nil
        }
    }

    @inline(__always)
    func route(to slot: UInt16) -> Step? {
        guard mayRoute else { return .wait }
        // Redis replicas answer the reads of such a client too.
        if connection.consistency != .linearizable && id.kind == .read || slot >= KeySlot.count {
            router.next.isForwarded = true
        }
        if !router.next.isForwarded || router.traffic.inFlight.shortcut?.route.slot != slot,
            let error = table.refusal(of: slot, isForwarded: router.next.isForwarded)
        {
            if id.kind == .transaction { TransactionCommands.end(on: connection) }
            connection.calls.note(.rejected)
            return connection.refuse(error)
        }
        router.next.target = .slot(slot)
        return nil
    }

    func routeByKeys() -> Step? {
        guard mayRoute else { return .wait }
        router.next = (.keys, true)
        return nil
    }

    private var databaseSlot: UInt16? { id.database == 0 ? nil : DatabaseSlot.of(id.database) }

    private func rejectDatabases() -> Step {
        reject(
            KVError.onlyDatabase0.message
                + " before machine version \(StoreFeature.shardedDatabases.version): start or upgrade all nodes"
        )
    }

    private var allowsSeveralSlots: Bool { router.next.isForwarded && table.supportsTransactions }

    private func joinSeveralSlots() -> Step? {
        connection.transaction.spansSlots = true
        return nil
    }

    /// Commands for the directory, such as `PUBLISH` and `SCRIPT LOAD`, stay in order with those for keys.
    func routeToDirectory() -> Step? {
        guard router.isIdle else { return mayRoute && router.takesMessage(id) ? nil : .wait }
        router.hasDirectoryCommand = true
        return nil
    }

    /// Routes a transaction that changes functions, scripts or indexes.
    func routeDefinitions() -> Step? {
        let transaction: ConnectionTransaction = connection.transaction
        guard transaction.slot == nil, !transaction.spansSlots, transaction.database == nil else {
            return reject(ErrorText.definitionsWithKeys)
        }
        router.next.target = .definitions(.groups)
        return routeToDirectory()
    }

    /// nil unless the command changes functions, scripts or indexes.
    private func definitionScope(_ arguments: RequestArguments) -> DefinitionScope? {
        if id.spec.usesIndexes, id.kind == .write { return .groups }
        guard id.isScripting, !id.isScript, arguments.count > 1 else { return nil }
        if arguments.matches(1, "LOAD") { return id.name == "script" ? .nodes : .groups }
        return arguments.matches(1, "FLUSH") || arguments.matches(1, "DELETE")
            || arguments.matches(1, "RESTORE") ? .groups : nil
    }

    /// True if the client asks every master for its own keys.
    private var asksEachMaster: Bool { !router.forwards && table.map.groups.count != 1 }

    var mayRoute: Bool {
        if router.hasDirectoryCommand, connection.replies.isSettled {
            router.hasDirectoryCommand = false
        }
        return !router.hasDirectoryCommand && router.acceptsRequest
    }

    /// Makes a slot that of the connection's transaction.
    private func join(_ slot: UInt16) -> Step? {
        guard connection.transaction.slot ?? slot == slot else {
            return allowsSeveralSlots ? joinSeveralSlots() : reject(KVError.crossSlot.message)
        }
        if let error = table.refusal(of: slot, isForwarded: router.next.isForwarded) {
            return reject(error)
        }
        connection.transaction.slot = slot
        return nil
    }

    private func routeToAllGroups(isRead: Bool) -> Step? {
        guard connection.replies.isSettled else { return .wait }
        // Any node searches the whole cluster.
        if id.spec.usesIndexes { router.next.isForwarded = true }
        if asksEachMaster, !id.spec.usesIndexes, id.name != "randomkey" {
            let (led, now): (LedSlots, UInt64) = (
                connection.context.view.ledSlots, connection.context.now
            )
            guard
                isRead
                    ? router.layout.admitsRead(led, at: now)
                    : router.layout.admitsFlush(led, at: now, router.links.switchboard)
            else { return reject(ErrorText.layoutChanged) }
        }
        let groups: [RoutingTable.Group] = table.groupsWithKeys(
            isForwarded: router.next.isForwarded)
        if let lost = groups.first(where: \.replicas.isEmpty) {
            return reject(ErrorText.unreachable(lost.id))
        }
        // A flush that cannot be completed must not begin. A group that is starting is waited for.
        let databases: [RoutingTable.Group] = FlushProgress.databases(of: id, in: groups, table)
            .compactMap { table[table.map.owners[DatabaseSlot.of($0)].group] }
        if !isRead,
            let down = (groups + databases).first(where: {
                table.map.group($0.id)?.leader != nil && !table.isServing($0)
            })
        {
            return reject(ErrorText.noMajority(down.id))
        }
        guard !groups.isEmpty else {
            // The client takes this node for a master.
            guard isRead else { return reject(ErrorText.layoutChanged) }
            return connection.answer {
                $1 += FanOut.combine([], of: id, version: $0.version, choosingBy: 0)
            }
        }
        router.next.target = .allGroups
        // Later commands must not overtake it, also if it is sent again.
        router.hasDirectoryCommand = true
        return nil
    }

    /// A cursor names a slot. A cluster client scans every node, so each node skips the slots of the others.
    private func scan(_ arguments: RequestArguments) -> Step? {
        guard let cursor = UInt64(arguments.string(at: 1)).flatMap(SlotCursor.init(rawValue:))
        else {
            return reject("ERR invalid cursor")
        }
        router.next.isForwarded = true
        let led: LedSlots = connection.context.view.ledSlots
        guard mayRoute else { return .wait }
        let switchboard: Switchboard = router.links.switchboard
        if !router.forwards, cursor.rawValue == 0, !router.layout.beginScan(led, switchboard) {
            return reject(ErrorText.layoutChanged)
        }
        guard
            let slot = router.forwards
                ? cursor.slot
                : router.layout.nextSlot(
                    from: cursor.slot, led, at: connection.context.now, switchboard)
        else {
            return connection.answer {
                $0.append(.array([.bytes(Array("0".utf8)), .array([])]), to: &$1)
            }
        }
        // A group replies in the format of the request. The directory's version says whether all nodes can read it.
        let format: CursorFormat =
            connection.context.view.supports(StoreFeature.shortCursors.version)
            ? .short : cursor.format
        guard slot > cursor.slot || format != cursor.format else { return route(to: cursor.slot) }
        let next: SlotCursor = SlotCursor(
            slot: slot, position: slot > cursor.slot ? 0 : cursor.position, format)
        let start: [UInt8] = Array(String(next.rawValue).utf8)
        return route(to: slot) ?? send([arguments.bytes(at: 0), start] + arguments.all(from: 2))
    }

    func send(_ words: [[UInt8]]) -> Step {
        RequestArguments.with(words) { DataCommands.send(id, $0, on: connection, as: .none) }
    }

    private func slots(of arguments: RequestArguments) -> SlotUse {
        SlotUse(slots: (1..<arguments.count).map { unsafe KeySlot.of(arguments[$0]) })
    }

    private func reject(_ text: String) -> Step {
        TransactionCommands.reject(id, text, on: connection)
    }
}
