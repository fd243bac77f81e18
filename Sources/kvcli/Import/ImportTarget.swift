// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftPlatform

/// Writes commands to kvd in order, and each once.
///
/// They go in transactions that carry a session's number, and only one is under way: so it can be sent again to any
/// member, and nothing overtakes it.
final class ImportTarget {
    /// Called while members are tried in turn.
    var whileWaiting: () -> Void = {}
    /// The revision that the key of ``ImportLock`` must have for a transaction to be executed.
    var lockRevision: Int64?
    private let report: ImportReport
    private let timeout: Duration
    private var members: [ServerLink.Server]
    private var link: ServerLink?
    private var session = (id: "", number: 0, used: ContinuousClock.now)
    private var batch: [UInt8] = []
    /// The beginning of each command of the batch, to name it by.
    private var heads: [[[UInt8]]] = []
    private var selected: Int?

    /// Each primary of a Redis Cluster sends the deletion of a library, and an AOF may record a producer's deleted entry.
    private static let harmlessErrors: Set<String> = [
        "ERR Library not found", "ERR No such message in stream",
    ]

    init(_ arguments: Arguments, _ report: ImportReport) throws {
        let tls = try arguments.tlsContext()
        func member(_ place: String) -> ServerLink.Server {
            .init(place: place, tls: tls, user: arguments.user, password: arguments.password)
        }
        (self.report, timeout) = (report, arguments.timeout)
        members = arguments.endpoints.map(member)
        let all = try exchange(["KV.MEMBER".word, "LIST".word].request, 1, within: timeout)[0]
        members += all.clientAddresses.filter { !arguments.endpoints.contains($0) }.map(member)
        try openSession()
        // If the user may not run transactions, their commands would run one by one.
        add(["DBSIZE".word], database: 0)
        try commit()
    }

    /// - Parameter ownKeys: How many keys of database 0 do not count.
    func isEmpty(but ownKeys: Int64 = 0) throws -> Bool {
        try ImportItem.databases.allSatisfy {
            try call(["DBSIZE"], database: $0).integer == ($0 == 0 ? ownKeys : 0)
        } && call(["FUNCTION", "LIST"]).elements?.isEmpty == true
    }

    func keyCount() throws -> Int {
        try ImportItem.databases.reduce(0) {
            $0 + Int(try call(["DBSIZE"], database: $1).integer ?? 0)
        }
    }

    func add(_ command: [[UInt8]], database: Int) {
        if selected == nil, let lockRevision {
            selected = 0
            add(["SELECT".word, 0.word], database: 0)
            add(["KV.REVISION".word, ImportLock.key.word, lockRevision.word], database: 0)
        }
        if selected != database {
            selected = database
            add(["SELECT".word, database.word], database: database)
        }
        RequestWriter.append(command, to: &batch)
        heads.append(Array(command.prefix(2)))
    }

    /// Of more commands the replies would be too long for kvd to keep for a second attempt.
    func commitIfFull() throws {
        if heads.count >= 400 || batch.count >= 256 << 10 { try commit() }
    }

    func commit() throws {
        if heads.isEmpty { return }
        defer { (batch, heads, selected) = ([], [], nil) }
        if .now - session.used > .seconds(60) { try openSession() }
        session = (session.id, session.number + 1, .now)
        let end = [
            "KV.ONCE", session.id, "\(session.number)", "ACK", "\(session.number - 1)", "EXEC",
        ]
        let request = ["MULTI".word].request + batch + end.map(\.word).request
        let replies = try exchange(request, heads.count + 2)
        if replies.last == .null { throw ImportLock.Lost() }
        if let place = replies.firstIndex(where: { $0.errorText != nil }) {
            let text = replies[place].text ?? ""
            guard text.hasPrefix("REPLYGONE") else {
                let what = 1...heads.count ~= place ? heads[place - 1].summary : "a transaction"
                let advice = text.hasPrefix("OOM") ? ". Raise its --max-memory" : ""
                throw Complaint("kvd refused \(what): \(text)\(advice)", .failure)
            }
            report.say(
                "\(heads.count) commands were applied, but their replies were lost in a failover.")
        }
        for (head, result) in zip(heads, replies.last?.elements ?? []) {
            guard let text = result.errorText, !Self.harmlessErrors.contains(text) else { continue }
            try report.leaveOut("\(head.summary): \(text)")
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
        let request = ["SELECT".word, database.word].request + command.request
        let replies = try exchange(request, 2)
        guard let text = replies.compactMap(\.errorText).first else { return replies[1] }
        throw Complaint(
            "\(members[0].place) replied \"\(text)\". --endpoints must name kvd, and --user"
                + " must have all rights there", .failure)
    }

    private func exchange(_ request: [UInt8], _ count: Int, within limit: Duration? = nil) throws
        -> [Value]
    {
        let end = ContinuousClock.now + (limit ?? max(timeout, .seconds(120)))
        while true {
            do {
                let link = try link ?? ServerLink(members[0], timeout: timeout)
                self.link = link
                try link.send(request)
                let replies = try link.replies(count)
                guard let error = replies.first(where: \.isPassingError) else { return replies }
                throw ServerLink.Broken(reason: error.text ?? "")
            } catch let error as ServerLink.Broken {
                link = nil
                guard .now < end else {
                    throw Complaint(
                        "cannot write to kvd at \(members[0].place): \(error.reason)."
                            + " See: kvcli endpoint status", .cannotConnect)
                }
                members.append(members.removeFirst())
                report.progress("Waiting for kvd")
                whileWaiting()
                ImportCommand.pause()
            }
        }
    }
}
