// SPDX-License-Identifier: Apache-2.0

import RESP

/// A running Redis or Redis Cluster that data is imported from.
final class RedisOrigin {
    /// The primaries whose writes can be followed, in the order of their files. It is empty after a copy by `SCAN`.
    private(set) var sources: [RedisSource] = []
    private(set) var cluster: RedisCluster?
    private let server: ServerLink.Server
    private let report: any ImportReport

    init(_ server: ServerLink.Server, _ report: any ImportReport) {
        (self.server, self.report) = (server, report)
    }

    /// Keeps the replication connections alive.
    func acknowledge() {
        for source in sources { source.acknowledge() }
    }

    /// Stores the data of each primary in a temporary file, so that all data is checked before any is written.
    /// - Parameter scans: Whether to copy by `SCAN` without trying replication.
    func download(scans: Bool) throws -> [ImportFile] {
        let product: String = try discover()
        let primaries: [ServerLink.Server] = cluster?.shards.map(\.server) ?? [server]
        if !scans {
            do {
                return try primaries.map { try replicate($0, product) }
            } catch ImportError.replicationRefused(let refusal) {
                sources = []
                report.say("\(refusal), so kvcli cannot follow its writes.")
            }
        }
        report.say(
            "Copying by SCAN and DUMP. This is not a point-in-time copy: writes that \(product) receives from now on may be"
                + " missed.")
        let files: [ImportFile] = try primaries.map { primary in
            let file: ImportFile = try ImportFile(temporary: "the data from \(primary.place)")
            try RedisScanner(primary, into: file, report).run()
            return file
        }
        try cluster?.requireStable()
        return files
    }

    /// Finds out whether the server is part of a cluster. Returns its product name and version.
    private func discover() throws -> String {
        let reply: Value = try ServerLink(server, timeout: .seconds(10)).call(["INFO".word])
        if reply.isPassingError { throw ServerLink.Broken(reason: reply.text ?? "") }
        if let text = reply.errorText, text.hasPrefix("NOAUTH") || text.hasPrefix("DENIED") {
            throw ImportError.sourceNeedsPassword(address: server.place, reply: text)
        }
        let info: [String: String] = reply.infoFields
        if info["cluster_enabled"] != "0" { cluster = try RedisCluster(askingNode: server) }
        if let cluster {
            try cluster.requireStable()
            report.say(
                "\(server.place) is part of a cluster of \(cluster.shards.count.counting("shard"))."
            )
        } else if info["cluster_enabled"] == "1" {
            try report.leaveOut("the other shards of a Redis Cluster that refuses CLUSTER SLOTS")
        }
        let product: String? =
            info["valkey_version"].map { "Valkey \($0)" }
            ?? info["redis_version"].map { "Redis \($0)" }
        return (product ?? "Redis").word.printable(atMost: 32)
    }

    private func replicate(_ primary: ServerLink.Server, _ product: String) throws -> ImportFile {
        let source: RedisSource = RedisSource(primary)
        _ = try source.info()
        report.say("Requesting the data of \(product) at \(primary.place).")
        let file: ImportFile = try ImportFile(temporary: "the data from \(primary.place)")
        try source.download(whileWaiting: acknowledge) { bytes in
            try file.append(bytes)
            report.progress("Receiving: \(file.size.megabytes)")
        }
        sources.append(source)
        return file
    }
}
