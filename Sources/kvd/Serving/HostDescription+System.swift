// SPDX-License-Identifier: Apache-2.0

import KVGateway
import RaftTransport
import SwiftRaftPlatform

extension HostDescription {
    /// Describes the real machine and process.
    init(_ options: ServerOptions, _ ports: ClientPorts) {
        self.init()
        system = HostSystem.description
        multiplexingAPI = HostSystem.multiplexingAPI
        memoryBytes = HostSystem.memoryBytes ?? 0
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
