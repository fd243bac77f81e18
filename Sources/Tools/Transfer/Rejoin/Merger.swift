// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftAdmin
internal import SwiftRaftPlatform

/// Writes units to the new primary. Each is one transaction, on the condition that its keys have the replayed revisions.
final class Merger {
    private(set) var mergedCount: Int = 0
    private(set) var refusedCount: Int = 0
    private let divergence: Divergence
    private let link: ServerLink
    private let file: OutputFile
    /// The commands that wait to be sent, and the number of replies for each unit.
    private var request: [UInt8] = []
    private var pending: [(unit: MergeUnit, replyCount: Int)] = []

    init(_ divergence: Divergence, into primary: RegionLink, resultPath: String) throws {
        self.divergence = divergence
        link = try primary.connect()
        file = try OutputFile(resultPath)
    }

    func merge(_ units: [MergeUnit]) throws {
        do {
            _ = try call(["KV.FORWARD".word])
            for unit in units {
                try add(unit)
                if pending.count >= 128 || request.count >= 1 << 20 { try flush() }
            }
            try flush()
        } catch {
            try? file.commit()
            let reason: String =
                (error as? ServerLink.Broken)?.reason ?? (error as? Complaint)?.message
                ?? "\(error)"
            throw Complaint(
                "the merge has stopped after \(mergedCount.counting("key")): \(reason). The old primary still has its data, and you can repeat the command",
                .failure)
        }
        try file.commit()
    }

    private func add(_ unit: MergeUnit) throws {
        var database: UInt8 = unit.keys[0].database
        // KV.REVISION covers one database.
        guard try watch(unit.keys.filter { $0.database != database }) else {
            return try record("changed-meanwhile", unit)
        }
        var commands: [[[UInt8]]] = [["SELECT".word, database.word], ["MULTI".word]]
        for key in unit.keys where key.database == database {
            commands.append(["KV.REVISION".word, key.name, divergence.new.revision(of: key).word])
        }
        for key in unit.keys {
            if exchange(&database, with: key.database) != key.database {
                commands.append(["SELECT".word, database.word])
            }
            guard let value = try divergence.old.value(of: key) else {
                commands.append(["DEL".word, key.name])
                continue
            }
            guard let payload = value.payload else {
                throw Complaint("cannot encode \(key)", .failure)
            }
            commands.append([
                "RESTORE".word, key.name, (value.deadline ?? 0).word, payload, "REPLACE".word,
                "ABSTTL".word,
            ])
        }
        commands.append(["EXEC".word])
        for command in commands { request += command.request }
        pending.append((unit, commands.count))
    }

    /// - Returns: False if one of the keys has already changed.
    private func watch(_ keys: [StoredKey]) throws -> Bool {
        for key in keys {
            try flush()
            _ = try call(["SELECT".word, key.database.word])
            _ = try call(["WATCH".word, key.name])
            guard
                try call(["KV.REVISION".word, key.name]).integer
                    == Int64(clamping: divergence.new.revision(of: key))
            else {
                _ = try call(["UNWATCH".word])
                return false
            }
        }
        return true
    }

    /// Stops the merge if the new primary has corrected its time, because the deadlines would then shorten the TTLs.
    private func checkTime() throws {
        guard let origin = divergence.timeOrigin else { return }
        let seconds: Int64? = try link.call(["TIME".word]).elements?.first?.text.flatMap {
            Int64($0)
        }
        let expected: Int64 =
            (origin + Int64(SystemClock.monotonicNanoseconds() / 1_000_000)) / 1000
        // A correction is a step of more than 10 s.
        guard let seconds, seconds > expected + 5 else { return }
        throw Complaint("the new primary has corrected its time", .failure)
    }

    private func flush() throws {
        if !pending.isEmpty { try checkTime() }
        try link.send(exchange(&request, with: []))
        var replies: ArraySlice<Value> = try link.replies(pending.reduce(0) { $0 + $1.replyCount })[
            ...]
        var failure: String?
        for (unit, count) in exchange(&pending, with: []) {
            let own: [Value] = Array(replies.prefix(count))
            replies = replies.dropFirst(count)
            let results: [Value]? = own.last?.elements
            guard let error = (own + (results ?? [])).lazy.compactMap(\.errorText).first else {
                try record(
                    results == nil ? "changed-meanwhile" : "merged", unit, isMerged: results != nil)
                continue
            }
            // At the memory limit, RESTORE can fail in the middle of a transaction.
            if results != nil, unit.keys.count > 1 {
                try record("incomplete error=\(error.word.escaped)", unit)
                failure =
                    "\(error). The keys that merge.txt calls incomplete may be merged only in part: restore them from changes.rdb or replaced.rdb"
                continue
            }
            let isTooLarge: Bool = error.hasPrefix("TOOLARGE")
            try record(
                isTooLarge ? Decision.tooLarge.rawValue : "failed error=\(error.word.escaped)", unit
            )
            if !isTooLarge { failure = failure ?? error }
        }
        if let failure { throw Complaint(failure, .failure) }
    }

    private func record(_ result: String, _ unit: MergeUnit, isMerged: Bool = false) throws {
        if isMerged { mergedCount += unit.keys.count } else { refusedCount += unit.keys.count }
        for key in unit.keys { try file.append(line: "\(result) \(key)") }
    }

    private func call(_ command: [[UInt8]]) throws -> Value {
        let reply: Value = try link.call(command)
        if let text = reply.errorText { throw Complaint(text, .failure) }
        return reply
    }
}
