// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import SwiftRaftPlatform

/// Writes commands to kvd in order, and each once.
///
/// They go in transactions that carry a session's number, and only one is under way: so it can be sent again to any
/// member, and nothing overtakes it. In a sharded cluster, one transaction for each slot is under way.
final class ImportTarget {
    /// Called while members are tried in turn.
    var whileWaiting: () -> Void = {}
    /// The revision that the key of ``ImportLock`` must have for a transaction to be executed.
    var lockRevision: Int64?
    private(set) var isSharded: Bool = false
    private let report: any ImportReport
    private let timeout: Duration
    private var members: [ServerLink.Server]
    private var link: ServerLink?
    private var session = (id: "", number: 0, used: ContinuousClock.now)
    /// By slot; an unsharded cluster has only slot 0.
    private var batch: [UInt16: ImportTransaction] = [:]
    private var size: BatchSize = BatchSize()

    private static let lockSlot: SlotUse = SlotUse(["GET".word, ImportLock.key.word])

    var databases: Range<Int> { isSharded ? 0..<1 : ImportItem.databases }

    /// - Parameter endpoints: At least one. The other members are reached with the first one's credentials.
    init(_ endpoints: [ServerLink.Server], timeout: Duration, _ report: any ImportReport) throws {
        (members, self.timeout, self.report) = (endpoints, timeout, report)
        let all = try exchange(["KV.MEMBER".word, "LIST".word].request, 1, within: timeout)[0]
        for row in all.elements ?? [] {
            var member: ServerLink.Server = endpoints[0]
            member.place = ReplyFields(row).text("client")
            if member.place.isEmpty || endpoints.map(\.place).contains(member.place) { continue }
            members.append(member)
        }
        isSharded = try exchange(["KV.FORWARD".word].request, 1, within: timeout)[0].integer == 1
        try openSession()
        // If the user may not run transactions, their commands would run one by one.
        try add(["EXISTS".word, ImportLock.key.word], database: 0)
        try commit()
    }

    /// - Parameter ownKeys: How many keys of database 0 do not count.
    func isEmpty(but ownKeys: Int64 = 0) throws -> Bool {
        try databases.allSatisfy {
            try call(["DBSIZE"], database: $0).integer == ($0 == 0 ? ownKeys : 0)
        } && call(["FUNCTION", "LIST"]).elements?.isEmpty == true
    }

    func keyCount() throws -> Int {
        try databases.reduce(0) {
            $0 + Int(try call(["DBSIZE"], database: $1).integer ?? 0)
        }
    }

    func add(_ command: [[UInt8]], database: Int) throws {
        var slot: UInt16 = 0
        if isSharded {
            guard case .slot(let own) = SlotUse(command) else { return try runAlone(command) }
            slot = own
        }
        if batch[slot] == nil, let lockRevision, !isSharded || .slot(slot) == Self.lockSlot {
            append(["KV.REVISION".word, ImportLock.key.word, lockRevision.word], 0, to: slot)
        }
        append(command, database, to: slot)
    }

    private func append(_ command: [[UInt8]], _ database: Int, to slot: UInt16) {
        batch[slot, default: ImportTransaction()].add(command, database: isSharded ? nil : database)
        size.add(command, database: database)
    }

    func commitIfFull() throws {
        if size.isFull { try commit() }
    }

    func commit() throws {
        if batch.isEmpty { return }
        let transactions: [ImportTransaction] = Array(batch.values)
        (batch, size) = ([:], BatchSize())
        let prefixes: [[[UInt8]]] = try prepareWrites(transactions.count)
        var replies: ArraySlice<Value> = try exchange(
            zip(transactions, prefixes).flatMap { $0.request(prefix: $1) },
            transactions.reduce(0) { $0 + $1.replyCount })[...]
        for transaction in transactions {
            try transaction.check(Array(replies.prefix(transaction.replyCount)), report)
            replies = replies.dropFirst(transaction.replyCount)
        }
    }

    /// Runs a command without a slot, which a sharded cluster does not take in a transaction.
    private func runAlone(_ command: [[UInt8]]) throws {
        try commit()
        let reply: Value = try exchange((try prepareWrites(1)[0] + command).request, 1)[0]
        try ImportTransaction.check(reply, of: command, report)
    }

    /// - Returns: For each of the next writes, the words that make it take effect once.
    private func prepareWrites(_ count: Int) throws -> [[[UInt8]]] {
        // Only a transaction in the lock's own slot can depend on it.
        if isSharded, let lockRevision,
            try call(["KV.REVISION", ImportLock.key]).integer != lockRevision
        {
            throw ImportError.lockLost
        }
        if .now - session.used > .seconds(60) { try openSession() }
        let acknowledged: Int = session.number
        session = (session.id, acknowledged + count, .now)
        return (1...count).map {
            ["KV.ONCE", session.id, "\(acknowledged + $0)", "ACK", "\(acknowledged)"].map(\.word)
        }
    }

    private func openSession() throws {
        session = (try call(["KV.SESSION", "NEW", "TTL", "600"]).text ?? "", 0, .now)
    }

    /// Runs a command that may be sent twice.
    func call(_ command: [String], database: Int = 0) throws -> Value {
        try call(words: command.map(\.word), database: database)
    }

    func call(words command: [[UInt8]], database: Int) throws -> Value {
        try call(all: [command], database: database)[0]
    }

    func call(all commands: [[[UInt8]]], database: Int) throws -> [Value] {
        let request = ["SELECT".word, database.word].request + commands.flatMap(\.request)
        let replies = try exchange(request, 1 + commands.count)
        guard let text = replies.compactMap(\.errorText).first else { return Array(replies[1...]) }
        throw ImportError.targetRefused(address: members[0].place, reply: text)
    }

    /// Runs commands that change nothing. The replies may be errors.
    func ask(_ commands: [[String]]) throws -> [Value] {
        try exchange(commands.flatMap { $0.map(\.word).request }, commands.count)
    }

    /// Returns the replies of the member in use, and then those of each other member that answers promptly.
    func askEachMember(_ commands: [[String]]) throws -> [[Value]] {
        let own: [Value] = try ask(commands)
        return [own]
            + members.dropFirst().compactMap { member in
                whileWaiting()
                guard let link = try? ServerLink(member, timeout: .seconds(1)) else { return nil }
                return try? commands.map { try link.call($0.map(\.word)) }
            }
    }

    /// Returns the error if the user may not run a command. It queues the command in a transaction, and discards that.
    func denial(of command: [[UInt8]]) throws -> String? {
        let reply: Value = try retrying { link in
            // If MULTI were refused, a command in the same request would run.
            if let text = try link.call(["MULTI".word]).errorText {
                throw ServerLink.Broken(reason: text)
            }
            let reply: Value = try link.call(command)
            if try link.call(["DISCARD".word]).errorText != nil { self.link = nil }
            return [reply]
        }[0]
        return reply.errorText.flatMap { $0.hasPrefix("NOPERM") ? $0 : nil }
    }

    private func connect() throws -> ServerLink {
        let link: ServerLink = try ServerLink(members[0], timeout: timeout)
        guard try !isSharded || link.call(["KV.FORWARD".word]).integer == 1 else {
            throw ServerLink.Broken(reason: "the node does not forward commands yet")
        }
        return link
    }

    private func exchange(_ request: [UInt8], _ count: Int, within limit: Duration? = nil) throws
        -> [Value]
    {
        try retrying(within: limit) { link in
            try link.send(request)
            return try link.replies(count)
        }
    }

    private func retrying(within limit: Duration? = nil, _ attempt: (ServerLink) throws -> [Value])
        throws -> [Value]
    {
        let end = ContinuousClock.now + (limit ?? max(timeout, .seconds(120)))
        while true {
            do {
                let link = try link ?? connect()
                self.link = link
                let replies: [Value] = try attempt(link)
                guard let error = replies.first(where: \.isPassingError) else { return replies }
                throw ServerLink.Broken(reason: error.text ?? "")
            } catch let error as ServerLink.Broken {
                link = nil
                guard .now < end else {
                    throw ImportError.targetUnreachable(
                        address: members[0].place, reason: error.reason)
                }
                members.append(members.removeFirst())
                report.progress("Waiting for kvd")
                whileWaiting()
                ServerLink.pause()
            }
        }
    }
}
