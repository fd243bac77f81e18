// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft
internal import SwiftRaftPlatform

extension ServerOptions {
    func gatewayOptions(
        _ ports: ClientPorts, ioThreads: Int, memory: ResidentMemory?, replicaCount: Int
    )
        -> GatewayOptions
    {
        var gateway = GatewayOptions()
        let descriptors: DescriptorBudget = DescriptorBudget(self, replicaCount: replicaCount)
        descriptors.warnIfShort()
        gateway.maximumClients = descriptors.clients
        // What is in flight when the disk becomes full still has to fit.
        if let capacity = POSIXFileSystem(directory: dataDirectory).space()?.capacity {
            gateway.maximumInFlightBytes = min(
                gateway.maximumInFlightBytes, max(512 << 10, capacity / 128))
        }
        gateway.clientMemory = clientMemory
        gateway.parameters = parameters
        gateway.clientScope = clientScope
        gateway.proxyOrder = sharding.proxyOrder
        gateway.dataset.maximumBytes = maximumMemory
        gateway.dataset.evictionPolicy = evictionPolicy
        residentMemory?.fit(&gateway)
        gateway.process.residentMemory = memory
        gateway.process.residentMemory?.spooler = residentMemory?.spooler(
            in: dataDirectory)
        gateway.password = password.map { PasswordHash(of: $0.literal) }
        gateway.passwordAlias = password?.spellings.dropFirst().first.map {
            PasswordHash(of: $0)
        }
        gateway.process.version = KVD.version
        gateway.process.id = Process.processID
        gateway.process.port = ports.client.address.port
        gateway.process.sentinelPort = ports.sentinel?.listener.address.port ?? 0
        gateway.process.ioThreads = ioThreads
        gateway.process.downAfter = max(
            gateway.process.downAfter,
            Interval(nanoseconds: 3 * electionTimeout.nanoseconds))
        gateway.process.runID = SystemRandom.hexadecimal(byteCount: 20)
        gateway.process.services = .system
        gateway.process.host = HostDescription(self, ports)
        gateway.process.residentBytes = { ProcessMemory.residentBytes }
        gateway.process.randomHexadecimal = { SystemRandom.hexadecimal(byteCount: $0) }
        gateway.process.currentTime = gateway.process.services.currentTime
        gateway.process.clockJumpLimit =
            clockJumpLimit.map { Int64($0.nanoseconds / 1_000_000) } ?? .max
        gateway.region.hasArchive = archive != nil
        gateway.region.links = RegionConnections(standby)
        gateway.region.primaryAddresses = standby.primary
        (gateway.region.hasTLS, gateway.region.hasProxyPort) = (tls != nil, ports.proxy != nil)
        if let archive { gateway.region.testArchive = { archive.test(completion: $0) } }
        gateway.region.mayBecomeStandby =
            !standby.primary.isEmpty && standby.mayBecomeStandby(in: dataDirectory)
        return gateway
    }

}
