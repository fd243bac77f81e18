// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft
internal import SwiftRaftNumerics

/// Makes a client that needs the primary leave a former primary. Each connection has one.
///
/// The first refused command gets `-READONLY`, after which Sentinel clients look for the master. A client that tries again is
/// disconnected after the reply, so that it resolves its host name again. A cluster client would just come back, so it needs
/// `-MOVED`. Without sharding it cannot be told from a plain client, and gets that reply from its second attempt on. A client
/// that does not follow it is disconnected too.
package enum Redirection: Equatable {
    case none
    /// A command is being refused.
    case refusing
    /// The client has had all replies since then.
    case warned
    /// The client has got `-MOVED` since a time in milliseconds, last for this slot.
    case redirecting(since: UInt64, slot: UInt16)
    /// The connection closes when it has its replies.
    case closing

    /// How long a cluster client may take to read the slots again, in milliseconds.
    private static var timeout: UInt64 { 1000 }

    /// Looks at a command while the cluster has a successor.
    /// - Returns: nil if the command goes on to the back end, which refuses it if it needs the primary.
    @inline(never)
    static func check(_ id: CommandID, _ arguments: RequestArguments, on connection: Connection)
        -> Step?
    {
        guard needsPrimary(id, connection.consistency) else { return nil }
        let (state, view): (Redirection, ClientView) = (
            connection.redirection, connection.info.view
        )
        let isRepeat: Bool = state != .none && state != .refusing
        // Cluster clients that read from replicas have sent `READONLY`. Redis redirects their writes too.
        guard view.isOnClientPort, !view.isForwarded, connection.database == 0,
            isRepeat || view.isClusterClient || connection.consistency == .stale,
            let slot = slot(of: id, arguments),
            let error = connection.context.view.successor?.redirection(of: slot)
        else {
            connection.redirection = isRepeat ? .closing : .refusing
            return nil
        }
        connection.redirection = state.redirecting(slot, at: connection.context.now)
        return TransactionCommands.reject(id, error, on: connection)
    }

    private func redirecting(_ slot: UInt16, at now: UInt64) -> Redirection {
        switch self {
        case .none, .refusing, .warned: .redirecting(since: now, slot: slot)
        case .redirecting(let since, let last) where slot != last && now < since + Self.timeout:
            .redirecting(since: since, slot: slot)
        case .redirecting, .closing: .closing
        }
    }

    /// Takes the next step when the replies so far are about to be sent.
    @inline(never)
    static func advance(_ connection: Connection) {
        guard connection.context.view.successor != nil else {
            return connection.redirection = .none
        }
        guard connection.isBetweenCommands, !connection.isClosing else { return }
        switch connection.redirection {
        case .none, .warned, .redirecting: break
        case .refusing: connection.redirection = .warned
        case .closing: connection.beginClosing()
        }
    }

    /// Closes a connection when another cluster has taken over, unless it is for stale reads, for the change of roles or for
    /// `+switch-master`, which follows when the master is known.
    static func primaryMoved(_ connection: Connection) {
        let isForRegions: Bool = ["kv.ship", "kv.region"].contains(
            connection.info.lastCommand?.name ?? "")
        let awaitsMaster: Bool =
            connection.subscriptions.all(.channel) == [Array("+switch-master".utf8)]
        if connection.consistency != .stale, !isForRegions, !awaitsMaster {
            connection.beginClosing()
        }
    }

    /// Answers a Sentinel or Cluster command with the successor's addresses.
    /// - Returns: nil if the client is to see this cluster, as stale readers and kvd's own clients do.
    package static func answer(_ question: LeaderQuestion, on connection: Connection) -> Step? {
        let view: ClientView = connection.info.view
        guard let successor = connection.context.view.successor, !view.isForwarded,
            connection.consistency != .stale || successor.isFrozen,
            let sentinel = successor.sentinel, let nodes = successor.nodes
        else { return nil }
        return connection.answer { writer, out in
            switch question {
            case .slots: writer.append(nodes.slots, to: &out)
            case .shards: writer.append(nodes.shards, to: &out)
            case .nodes: writer.verbatim(nodes.lines, to: &out)
            case .masters, .master, .masterAddress, .replicas, .sentinels:
                sentinel.answer(question, for: view, writer, to: &out)
            }
        }
    }

    private static func needsPrimary(_ id: CommandID, _ consistency: ReadConsistency) -> Bool {
        switch id.kind {
        case .write: return true
        case .read: return consistency != .stale
        case .transaction: return false
        case .gateway:
            return id.name == "kv.session"
                || consistency != .stale && ["watch", "kv.revision"].contains(id.name)
        }
    }

    private static func slot(of id: CommandID, _ arguments: RequestArguments) -> UInt16? {
        let use: SlotUse =
            id.name == "watch"
            ? SlotUse(slots: (1..<arguments.count).map { unsafe KeySlot.of(arguments[$0]) })
            : id.kind == .gateway
                ? .none : unsafe SlotUse(of: id, count: arguments.count) { unsafe arguments[$0] }
        if case .slot(let slot) = use { return slot }
        return nil
    }
}
