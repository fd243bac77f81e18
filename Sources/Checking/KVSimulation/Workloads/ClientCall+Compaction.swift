// SPDX-License-Identifier: Apache-2.0

extension ClientCall {
    /// A value that fills a small log segment. Only whole segments are compacted.
    private static let filler = String(repeating: "x", count: 4096)

    /// This call, followed by calls that make the member compact its log.
    ///
    /// A member keeps the log after its second newest snapshot, so compaction takes two snapshots.
    var thenCompactingLog: ClientCall {
        let write = [["SET", "filler", Self.filler], ["DEL", "filler"]]
        let snapshot = [["KV.SNAPSHOT"]]
        return then(write).then(snapshot).then([["DEL", "filler"]]).then(snapshot)
    }

    /// This call and its successors, followed by commands whose replies are ignored.
    private func then(_ commands: [[String]]) -> ClientCall {
        var call = self
        call.finish = { [finish, database] result in
            finish(result)?.then(commands) ?? ClientCall(database: database, commands: commands)
        }
        return call
    }
}
