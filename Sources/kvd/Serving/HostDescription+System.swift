// SPDX-License-Identifier: Apache-2.0

import KVGateway
import RaftTransport
import SwiftRaftPlatform

extension HostDescription {
    /// Describes the real machine and process.
    init(_ options: ServerOptions, _ ports: ClientPorts) {
        self.init()
        #if arch(arm64)
            let architecture: String = "aarch64"
        #else
            let architecture: String = "x86_64"
        #endif
        let release: String = ProcFile.text(of: "/proc/sys/kernel/osrelease")
        system = "Linux \(release.filter { !$0.isNewline }) \(architecture)"
        memoryBytes = ProcFile.bytes(of: "MemTotal:", in: "/proc/meminfo")
        executable = (try? Process.executablePath) ?? ""
        configFile = options.configFile ?? ""
        let client: SocketAddress = ports.client.address
        let kind: String = options.tls == nil ? "tcp" : "tls"
        listeners = ["name=\(kind),bind=\(client.host),port=\(client.port)"]
        if let unix = ports.unix { listeners.append("name=unix,bind=\(unix.address.path)") }
    }
}

extension PeerTraffic {
    init(_ metrics: TransportMetrics) {
        self.init()
        (sentBytes, receivedBytes) = (metrics.bytesSent, metrics.bytesReceived)
        (sentMessages, receivedMessages) = (metrics.framesQueued, metrics.framesReceived)
        overflowCount = metrics.framesDroppedQueueFull
        let opened: UInt64 = metrics.connectionsOpened + metrics.connectionsAccepted
        connectionCount = opened - min(opened, metrics.connectionsEnded)
    }
}
