// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// How to run a cluster of several processes on this machine.
struct LocalClusterOptions: Equatable {
    var nodes: Int
    var dataDirectory: String
    var clientPort: Int
    var peerPort: Int
    /// nil for 8080, and others where that is taken.
    var httpPort: Int?
    /// nil for `auto`.
    var ioThreads: Int?
    var residentMemory: ResidentMemoryOptions?
    var groups: Int
    /// Whether the cluster is or will be sharded.
    var isSharded: Bool
    var replicas: Int?
    /// nil for no proxy ports.
    var proxyPort: Int?
    var tls: TLSSettings?
    /// Settings that work but should be corrected.
    var warnings: [LogRecord]

    /// What its members know each other by.
    var secretFile: String { dataDirectory + "/cluster-secret" }

    /// What can be set.
    static let names =
        [
            "nodes", "data-dir", "client-port", "peer-port", "http-port", "io-threads", "groups",
            "replicas", "proxy-port",
        ]
        + ResidentMemoryOptions.names + TLSSettings.names

    /// Reads and checks everything that was given; only flags count.
    init(_ arguments: [String]) throws(OptionsError) {
        let settings = try Settings(flags: arguments, names: Self.names)
        warnings = settings.warnings
        nodes = try settings["nodes"]?.integer(in: 1...9) ?? 3
        dataDirectory = try settings["data-dir"]?.text() ?? ".kvd"
        // Node i uses port + i - 1.
        let ports = 1...(Int(UInt16.max) - nodes + 1)
        clientPort = try settings["client-port"]?.integer(in: ports) ?? 6379
        peerPort = try settings["peer-port"]?.integer(in: ports) ?? 7379
        httpPort = try settings["http-port"]?.integer(in: ports)
        ioThreads = try settings["io-threads"]?.integerOrAuto(in: 0...64)
        residentMemory = try ResidentMemoryOptions(settings)
        (groups, replicas) = try ShardingOptions.layout(settings, nodeCount: nodes)
        isSharded = groups > 1
        proxyPort = try settings["proxy-port"]?.integer(in: ports)
        if groups > 1, proxyPort == nil, ports.contains(clientPort + 100) {
            proxyPort = clientPort + 100
        }
        tls = try TLSSettings(settings)
        let given =
            [("client", clientPort), ("peer", peerPort)] + (httpPort.map { [("http", $0)] } ?? [])
            + (proxyPort.map { [("proxy", $0)] } ?? [])
        for (place, (name, port)) in given.enumerated() {
            for (other, otherPort) in given[..<place] where abs(port - otherPort) < nodes {
                throw OptionsError(
                    "--\(other)-port \(otherPort) and --\(name)-port \(port) are too close for \(nodes)"
                        + " nodes; node i uses port + i - 1")
            }
        }
    }

    /// Takes the mode from the cluster in the data directory, if there is one. `--groups` applies only to a new cluster.
    mutating func followStoredCluster() {
        let directories: [String] = (1...nodes).map { "\(dataDirectory)/node-\($0)" }
        func anyNodeHas(_ names: String...) -> Bool {
            directories.contains { node in names.contains { Files.exists("\(node)/\($0)") } }
        }
        if anyNodeHas("groups", "restore") {
            isSharded = true
            let port: Int = clientPort + 100
            let isFree: Bool = [peerPort, httpPort ?? peerPort].allSatisfy {
                abs($0 - port) >= nodes
            }
            if proxyPort == nil, isFree, port + nodes - 1 <= UInt16.max { proxyPort = port }
        } else if isSharded, anyNodeHas("identity", "backup") {
            isSharded = false
            warnings.append(
                LogRecord(
                    "ignoring --groups because the cluster already exists; use another --data-dir, or kvcli group add",
                    ["data_dir": dataDirectory]))
        }
    }

    /// The flags of a node that concern sharding.
    func shardingFlags(ofNode number: Int) -> [String] {
        ["--groups", "\(groups)"] + (replicas.map { ["--replicas", "\($0)"] } ?? [])
            + (proxyPort.map { ["--proxy-address", "127.0.0.1:\($0 + number - 1)"] } ?? [])
    }

    /// The flags for a member's dashboard. Without `--http-port` the member finds a free port itself.
    func httpFlags(ofNode number: Int) -> [String] {
        httpPort.map { ["--http-address", "127.0.0.1:\($0 + number - 1)"] } ?? []
    }
}
