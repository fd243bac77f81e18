// SPDX-License-Identifier: Apache-2.0

import RESP

/// Writes commands to kvd in order, and each once.
///
/// They go in transactions that carry a session's number, and only one is under way: so it can be sent again to any
/// member, and nothing overtakes it.
final class ImportTarget {
    /// Called while members are tried in turn.
    var whileWaiting: () -> Void = {}
    /// The revision that the key of ``ImportLock`` must have for a transaction to be executed.
    var lockRevision: Int64?
    private(set) var isSharded: Bool = false
    private(set) var databases: Range<Int> = ImportItem.databases
    private let report: any ImportReport
    private let timeout: Duration
    /// The credentials for all members.
    private let login: ServerLink.Server
    private lazy var cluster: ClusterLink = ClusterLink([]) { [unowned self] in try connect(to: $0)
    }
    private var session = (id: "", number: 0, used: ContinuousClock.now)
    private var batch: ImportBatch = ImportBatch()
    private var size: BatchSize = BatchSize()

    /// - Parameter endpoints: At least one. All members are reached with the first one's credentials.
    init(_ endpoints: [ServerLink.Server], timeout: Duration, _ report: any ImportReport) throws {
        (login, self.timeout, self.report) = (endpoints[0], timeout, report)
        cluster.use(endpoints.map(\.place))
        cluster.whileWaiting = { [unowned self] in
            report.progress("Waiting for kvd")
            whileWaiting()
        }
        let all = try exchange(["KV.MEMBER".word, "LIST".word].request, 1, within: timeout)[0]
        let others: [String] = (all.elements ?? []).map { ReplyFields($0).text("client") }
        cluster.use(
            cluster.addresses + others.filter { !$0.isEmpty && !cluster.addresses.contains($0) })
        isSharded = try exchange(["KV.FORWARD".word].request, 1, within: timeout)[0].integer == 1
        if isSharded, try ask([["SELECT", "1"], ["SELECT", "0"]])[0].errorText != nil {
            databases = 0..<1
        }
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
        if isSharded ? ImportBatch.runsAlone(command) : ImportBatch.isTooLargeToQueue(command) {
            try commit()
            return try runAlone(ImportBatch.Entry(command: command, database: database))
        }
        batch.add(command, database: database)
        size.add(command, database: database)
    }

    /// Call it only between the source's transactions.
    func commitIfFull() throws {
        batch.markBoundary()
        if size.isFull { try commit() }
    }

    func commit() throws {
        size = BatchSize()
        if !batch.entries.isEmpty { try send(Swift.exchange(&batch, with: ImportBatch())) }
    }

    private func send(_ batch: ImportBatch) throws {
        var transaction: ImportTransaction = ImportTransaction()
        if let lockRevision {
            transaction.add(
                ["KV.REVISION".word, ImportLock.key.word, lockRevision.word], database: 0)
        }
        for entry in batch.entries { transaction.add(entry.command, database: entry.database) }
        let replies: [Value] = try exchange(
            transaction.request(prefix: try nextStamp()), transaction.replyCount)
        guard isSharded, replies.compactMap(\.errorText).contains(where: ImportBatch.needsSplit)
        else {
            return try transaction.check(replies, report)
        }
        guard batch.entries.count > 1, let halves = batch.halves() else {
            return try runAlone(batch.entries[0])
        }
        try halves.forEach(send)
    }

    /// Runs a command without the lock's key, so that it involves only its own groups.
    private func runAlone(_ entry: ImportBatch.Entry) throws {
        if let lockRevision, try call(["KV.REVISION", ImportLock.key]).integer != lockRevision {
            throw ImportError.lockLost
        }
        let stamp: [[UInt8]] = try nextStamp()
        let reply: Value = try retrying { link in
            // If SELECT were refused, a command in the same request would run in another database.
            if let text = try link.call(["SELECT".word, entry.database.word]).errorText {
                throw ServerLink.Broken(reason: text)
            }
            return [try link.call(stamp + entry.command)]
        }[0]
        guard let text = reply.errorText, !text.hasPrefix("REPLYGONE") else { return }
        if ImportBatch.needsSplit(after: text), let halves = ImportBatch(entries: [entry]).halves()
        {
            return try halves.forEach(send)
        }
        guard !text.hasPrefix("OOM") else {
            throw ImportTransaction.refusal(of: entry.command.summary, text)
        }
        try ImportTransaction.check(reply, of: entry.command, report)
    }

    /// The words that make the next write take effect once.
    private func nextStamp() throws -> [[UInt8]] {
        if .now - session.used > .seconds(60) { try openSession() }
        session = (session.id, session.number + 1, .now)
        return ["KV.ONCE", session.id, "\(session.number)", "ACK", "\(session.number - 1)"].map(
            \.word)
    }

    private func openSession() throws {
        session = (try call(["KV.SESSION", "NEW", "TTL", "600"]).text ?? "", 0, .now)
    }

    /// Runs a command that may be sent twice.
    func call(_ command: [String], database: Int = 0) throws -> Value {
        try call(all: [command.map(\.word)], database: database)[0]
    }

    func call(all commands: [[[UInt8]]], database: Int) throws -> [Value] {
        let request = ["SELECT".word, database.word].request + commands.flatMap(\.request)
        let replies = try exchange(request, 1 + commands.count)
        guard let text = replies.compactMap(\.errorText).first else { return Array(replies[1...]) }
        throw ImportError.targetRefused(address: cluster.addresses[0], reply: text)
    }

    /// Runs commands that change nothing. The replies may be errors.
    func ask(_ commands: [[String]]) throws -> [Value] {
        try exchange(commands.flatMap { $0.map(\.word).request }, commands.count)
    }

    /// Returns the replies of the member in use, and then those of each other member that answers promptly.
    func askEachMember(_ commands: [[String]]) throws -> [[Value]] {
        let own: [Value] = try ask(commands)
        return [own]
            + cluster.addresses.dropFirst().compactMap { address in
                whileWaiting()
                guard let link = try? ServerLink(login.at(address), timeout: .seconds(1)) else {
                    return nil
                }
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
            if try link.call(["DISCARD".word]).errorText != nil { cluster.disconnect() }
            return [reply]
        }[0]
        return reply.errorText.flatMap { $0.hasPrefix("NOPERM") ? $0 : nil }
    }

    private func connect(to address: String) throws -> ServerLink {
        let link: ServerLink = try ServerLink(login.at(address), timeout: timeout)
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
        do {
            return try cluster.retrying(for: limit ?? max(timeout, .seconds(120))) { link in
                try attempt(link).map { try $0.unlessTemporaryError() }
            }
        } catch let failure as ClusterLink.Failure {
            throw ImportError.targetUnreachable(address: failure.address, reason: failure.reason)
        }
    }
}
