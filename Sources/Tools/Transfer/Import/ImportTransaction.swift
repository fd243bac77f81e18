// SPDX-License-Identifier: Apache-2.0

import RESP

/// The commands of one transaction of an import, before it is sent.
struct ImportTransaction {
    private var bytes: [UInt8] = []
    /// The beginning of each command, to name it by.
    private var heads: [[[UInt8]]] = []
    private var database: Int?

    /// Each primary of a Redis Cluster sends the deletion of a library, and an AOF may record a producer's deleted entry.
    static let harmlessErrors: Set<String> = [
        "ERR Library not found", "ERR No such message in stream",
    ]

    var replyCount: Int { heads.count + 2 }

    mutating func add(_ command: [[UInt8]], database: Int) {
        if database != self.database {
            self.database = database
            add(["SELECT".word, database.word], database: database)
        }
        RequestWriter.append(command, to: &bytes)
        heads.append(Array(command.prefix(2)))
    }

    /// - Parameter prefix: The words that make `EXEC` take effect once.
    func request(prefix: [[UInt8]]) -> [UInt8] {
        ["MULTI".word].request + bytes + (prefix + ["EXEC".word]).request
    }

    func check(_ replies: [Value], _ report: any ImportReport) throws {
        if replies.last == .null { throw ImportError.lockLost }
        if let place = replies.firstIndex(where: { $0.errorText != nil }) {
            let text = replies[place].text ?? ""
            guard text.hasPrefix("REPLYGONE") else {
                let what = 1...heads.count ~= place ? heads[place - 1].summary : "a transaction"
                throw Self.refusal(of: what, text)
            }
            report.say(
                "\(heads.count) commands were applied, but their replies were lost in a failover.")
        }
        for (head, result) in zip(heads, replies.last?.elements ?? []) {
            try Self.check(result, of: head, report)
        }
    }

    static func refusal(of what: String, _ text: String) -> Complaint {
        let advice: String = text.hasPrefix("OOM") ? ". Raise its --max-memory" : ""
        return Complaint("kvd refused \(what): \(text)\(advice)", .failure)
    }

    /// Reports a command that has failed.
    static func check(_ result: Value, of command: [[UInt8]], _ report: any ImportReport) throws {
        guard let text = result.errorText, !harmlessErrors.contains(text) else { return }
        try report.leaveOut("\(command.summary): \(text)")
    }
}
