// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import SwiftRaftAdmin
internal import SwiftRaftPlatform

/// Sends `KV.SHIP` to the cluster in another region. Each channel that is in use has a thread and a connection.
final class RegionConnections: RegionLinks {
    private struct Request: Sendable {
        let bytes: [UInt8]
        let addresses: [String]
        let skipsAddress: Bool
        let completion: @Sendable (KVReply) -> Void
    }

    private let options: StandbyOptions
    private let channels: Locked<[GroupNumber: (worker: Worker<Request>, lastUse: UInt64)]> =
        Locked([:])

    private static let idleNanoseconds: UInt64 = 120_000_000_000

    init(_ options: StandbyOptions) { self.options = options }

    func send(
        _ request: [UInt8], to addresses: [String], on channel: GroupNumber, skipsAddress: Bool,
        completion: @escaping @Sendable (KVReply) -> Void
    ) {
        let now: UInt64 = SystemClock.monotonicNanoseconds()
        let isQueued: Bool = channels.withLock { channels in
            for (idle, entry) in channels where now > entry.lastUse + Self.idleNanoseconds {
                entry.worker.stop(drain: true) {}
                channels[idle] = nil
            }
            let worker: Worker<Request> = channels[channel]?.worker ?? makeWorker(for: channel)
            channels[channel] = (worker, now)
            return worker.submit(
                Request(
                    bytes: request, addresses: addresses, skipsAddress: skipsAddress,
                    completion: completion))
        }
        if !isQueued {
            completion(
                .error(KVError("ERR earlier requests to the other cluster are still waiting")))
        }
    }

    private func makeWorker(for channel: GroupNumber) -> Worker<Request> {
        // The addresses of the option come first, and are the likeliest to be reachable.
        let connection: RegionConnection = RegionConnection(
            options,
            startingAt: Int(channel) % (options.primary.isEmpty ? .max : options.primary.count))
        return Worker(name: "kvd-region", capacity: 2) { requests in
            for request in requests {
                if request.skipsAddress { connection.skipAddress() }
                request.completion(connection.call(request.bytes, at: request.addresses))
            }
        }
    }
}

/// Sends `KV.SHIP` on one connection, and explains its failures in terms of the options. It is confined to its thread.
private final class RegionConnection: @unchecked Sendable {
    private let options: StandbyOptions
    private let link: ClusterLink
    /// Where to begin among the addresses; nil after the first call.
    private var firstPosition: Int?

    init(_ options: StandbyOptions, startingAt position: Int) {
        (self.options, firstPosition) = (options, position)
        link = ClusterLink([]) { try Self.connect(to: $0, options) }
    }

    func skipAddress() { if link.connection != nil { link.moveOn() } }

    func call(_ request: [UInt8], at addresses: [String]) -> KVReply {
        guard !addresses.isEmpty else {
            return .error(KVError("ERR the other cluster's address is unknown: set --standby-of"))
        }
        link.use(addresses)
        for _ in 0..<(firstPosition.take() ?? 0) % addresses.count { link.moveOn() }
        let address: String = link.addresses[0]
        var problem: String
        do {
            let reply: Value = try link.attempt { try $0.call(["KV.SHIP".word, request]) }
            if case .bulk(let bytes) = reply { return .bytes(bytes) }
            let text: String = reply.errorText ?? "the reply is unexpected"
            if text.hasPrefix("BUSY ") || text.hasPrefix("GONE ") { return .error(KVError(text)) }
            link.moveOn()
            problem = "\(address): \(explain(text))"
        } catch let failure as ClusterLink.Failure {
            problem = "cannot reach \(address): \(failure.reason)"
            if failure.reason.split(separator: " ").contains(where: {
                $0.hasPrefix("certificate") || $0 == "protocol"
            }) {
                problem += "; check --standby-ca-cert-file, and that this is a client port"
            }
        } catch is Complaint {
            problem =
                "\(address) has rejected the password of user '\(options.user)': check --standby-user and --standby-password-file"
            // Each attempt is an entry in the other cluster's ACL log.
            Thread.pause(milliseconds: 1000)
        } catch {
            problem = "\(error)"
        }
        return .error(KVError("ERR " + problem))
    }

    private static func connect(to address: String, _ options: StandbyOptions) throws -> ServerLink
    {
        let password: [UInt8]? = try options.passwordFile.map {
            SecretFile(contents: try TextFile.bytes(at: $0, limit: 64 << 10)).cleaned
        }
        let server: ServerLink.Server = ServerLink.Server(
            place: address, tls: try options.tls.map { try TLSContext($0) }, user: options.user,
            password: password)
        return try ServerLink(server, timeout: .seconds(5))
    }

    private func explain(_ error: String) -> String {
        if error.hasPrefix("NOAUTH") {
            return "it requires a password: set --standby-user and --standby-password-file"
        }
        if error.hasPrefix("NOPERM") {
            return "user '\(options.user)' may not run KV.SHIP: give it +kv.ship"
        }
        return error.hasPrefix("ERR unknown command") ? "it is not kvd 0.3.0 or later" : error
    }
}
