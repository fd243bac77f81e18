// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft

/// Settings that were read again while a member runs.
struct SettingsChange {
    /// What the member goes by from now on.
    private(set) var options: ServerOptions
    private let new: ServerOptions
    private var taken: [String] = []
    private var waiting: [String] = []

    init(from old: ServerOptions, to new: ServerOptions) {
        options = old
        self.new = new
        take("max-memory", \.maximumMemory)
        take("max-memory-policy", \.evictionPolicy)
        take("max-clients", \.maximumClients)
        // Without one, whoever reaches the addresses that it listens at until it is started again could do everything.
        if new.password != nil {
            take("password-file", \.password)
        } else {
            wait("password-file", \.password)
        }
        take("leases", \.usesLeases)
        take("log-level", \.logLevel)
        take("log-format", \.logFormat)
        taken += ConfiguredParameters.names.filter { old.parameters[$0] != new.parameters[$0] }
        options.parameters = new.parameters
        wait("data-dir", \.dataDirectory)
        wait("peer-address", \.peerAddress)
        wait("advertise-peer-address", \.advertisedPeerAddress)
        wait("client-address", \.clientAddress)
        wait("advertise-client-address", \.advertisedClientAddress)
        wait("http-address", \.httpAddress)
        wait("advertise-http-address", \.advertisedHTTPAddress)
        wait("sentinel-address", \.sentinel.address)
        wait("advertise-sentinel-address", \.sentinel.advertised)
        wait("proxy-address", \.sharding.proxyAddress)
        wait("unix-socket", \.unixSocket.address)
        wait("unix-socket-mode", \.unixSocket.mode)
        wait("proxy-order", \.sharding.proxyOrder)
        wait("zone", \.sharding.zone)
        wait("group-threads", \.sharding.threadCount)
        wait("replace-after", \.sharding.replaceAfter)
        wait("auto-rebalance", \.sharding.rebalancesAutomatically)
        wait("http-names", \.httpNames)
        wait("cluster-secret-file", \.clusterSecret)
        wait("tls", \.tls)
        wait("resident-memory", \.residentMemory?.limit)
        wait("value-cache", \.residentMemory?.cacheBytes)
        wait("client-memory", \.clientMemory)
        wait("client-scope", \.clientScope)
        wait("io-threads", \.ioThreads)
        wait("snapshot-log", \.snapshotLogBytes)
        wait("standby-of", \.standby)
        wait("archive", \.archive)
        wait("max-retained-log", \.retainedLogBytes)
        wait("scrub-interval", \.scrub.interval)
        wait("scrub-rate", \.scrub.bytesPerSecond)
        wait("evict-at-key-limit", \.residentMemory?.evictsKeys)
        wait("clock-jump-limit", \.clockJumpLimit)
        wait("election-timeout", \.electionTimeout)
    }

    private mutating func take<Value: Equatable>(
        _ name: String, _ path: WritableKeyPath<ServerOptions, Value>
    ) {
        guard options[keyPath: path] != new[keyPath: path] else { return }
        options[keyPath: path] = new[keyPath: path]
        taken.append(name)
    }

    private mutating func wait<Value: Equatable>(
        _ name: String, _ path: KeyPath<ServerOptions, Value>
    ) {
        if options[keyPath: path] != new[keyPath: path] { waiting.append(name) }
    }

    /// The result, for the log.
    var record: LogRecord {
        LogRecord(
            "reloaded settings",
            [
                "changed": taken.isEmpty ? "none" : LogRecord.list(taken),
                "needs_restart": waiting.isEmpty ? nil : LogRecord.list(waiting),
            ])
    }
}
