// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftPlatform
import SwiftRaftRDB

/// Copies a server's data with `SCAN` and `DUMP` into a file of `RESTORE` commands. The copy is not of one point in time.
struct RedisScanner {
    private let link: ServerLink
    private let place: String
    private let file: ImportFile
    private let report: any ImportReport
    /// Redis has `PEXPIRETIME` from version 7. Without it, expiry times are computed from `PTTL` and the local clock.
    private let hasExpiryTimes: Bool

    /// - Parameter file: Receives the commands.
    init(_ server: ServerLink.Server, into file: ImportFile, _ report: any ImportReport) throws {
        link = try ServerLink(server, timeout: .seconds(60))
        (place, self.file, self.report) = (server.place, file, report)
        let text: String = try link.call(["PEXPIRETIME".word, "key".word]).errorText ?? "MOVED"
        hasExpiryTimes = text.hasPrefix("MOVED")
    }

    func run() throws {
        let info: [String: String] = try link.call(["INFO".word]).infoFields
        let version: Int? = info["redis_version"].flatMap { Int($0.prefix { $0 != "." }) }
        if version ?? 7 >= 7 { try copyLibraries() }
        try copyDatabase(0)
        // Without INFO, the databases are tried until the server has no more.
        let listed: [Int] = info.keys.compactMap { $0.hasPrefix("db") ? Int($0.dropFirst(2)) : nil }
        for database in version == nil ? Array(1..<256) : listed.sorted() where database > 0 {
            let reply: Value = try link.call(["SELECT".word, database.word])
            if version == nil, reply.errorText?.hasPrefix("ERR") == true { break }
            try require(reply, of: "SELECT")
            try copyDatabase(database)
        }
    }

    private func copyLibraries() throws {
        let reply: Value = try link.call(["FUNCTION", "LIST", "WITHCODE"].map(\.word))
        if let text = reply.errorText {
            return report.say(
                "Function libraries are not copied: \(place) replied to FUNCTION LIST with \"\(text)\"."
            )
        }
        for library in reply.elements ?? [] {
            let fields: [Value] = library.elements ?? []
            guard
                case .bulk(let code)? = fields.drop(while: { $0.text != "library_code" })
                    .dropFirst().first
            else { continue }
            try file.append(["FUNCTION".word, "LOAD".word, code].request)
        }
    }

    private func copyDatabase(_ database: Int) throws {
        try file.append(["SELECT".word, database.word].request)
        var cursor: String = "0"
        repeat {
            let reply: Value = try link.call(["SCAN", cursor, "COUNT", "100"].map(\.word))
            try require(reply, of: "SCAN")
            guard let page = reply.elements, page.count == 2, let next = page[0].text else {
                throw ServerLink.Broken(reason: "unexpected reply to SCAN")
            }
            cursor = next
            var keys: [[UInt8]] = []
            for case .bulk(let key) in page[1].elements ?? [] { keys.append(key) }
            if !keys.isEmpty { try copy(keys) }
            report.progress("Scanning database \(database): \(file.size.megabytes)")
        } while cursor != "0"
    }

    private func copy(_ keys: [[UInt8]]) throws {
        let expiryCommand: String = hasExpiryTimes ? "PEXPIRETIME" : "PTTL"
        let now: Int64 = SystemClock.wallMilliseconds()
        try link.send(
            keys.flatMap { ["DUMP".word, $0].request + [expiryCommand.word, $0].request })
        let replies: [Value] = try link.replies(2 * keys.count)
        var commands: [UInt8] = []
        for (index, key) in keys.enumerated() {
            let (dump, expiry): (Value, Value) = (replies[2 * index], replies[2 * index + 1])
            try require(dump, of: "DUMP")
            try require(expiry, of: expiryCommand)
            // The key may have been deleted since SCAN returned it.
            guard case .bulk(let payload) = dump, let time = expiry.integer, time != -2 else {
                continue
            }
            guard (try? RDBPayloadDecoder(payload, limits: ImportItem.limits)) != nil else {
                throw Complaint(
                    "\(place) dumps \(key.quoted) in an unknown RDB version. Nothing was written. kvcli reads"
                        + " the formats of Redis up to 8.8 and Valkey up to 9.1", .invalidInput)
            }
            let absolute: Int64 = time < 0 ? 0 : hasExpiryTimes ? time : now &+ time
            RequestWriter.append(
                ["RESTORE".word, key, absolute.word, payload, "ABSTTL".word], to: &commands)
        }
        try file.append(commands)
    }

    private func require(_ reply: Value, of command: String) throws {
        guard let text = reply.errorText else { return }
        if text.hasPrefix("MOVED") || text.hasPrefix("ASK") { throw RedisCluster.resharding }
        throw Complaint(
            "\(place) replied to \(command) with \"\(text)\". Nothing was written. Name a user who may run SCAN, DUMP,"
                + " PTTL and SELECT, as in redis://USER:PASSWORD@HOST, or import an RDB file",
            .failure)
    }
}
