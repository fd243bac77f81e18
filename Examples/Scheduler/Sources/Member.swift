// SPDX-License-Identifier: Apache-2.0

import Foundation
import Raft
import RaftTransport

#if canImport(FoundationNetworking)
    import FoundationNetworking
#endif

/// Runs a member until its task is cancelled. The same options also restart the member.
func runMember(_ options: Options, joining: Bool) async throws {
    let requests = signals(SIGHUP, SIGUSR1)
    let (address, clientAddress) = (try options["listen"], try options["clients"])
    let (peers, credentials) = (try options.list("peers"), try options["credentials"])
    let (webhook, backupFile) = (try options.url("webhook"), try options["backup"])
    let files = POSIXFileSystem(directory: try options["data"])
    let clientSecret = try ClientSecret(file: "\(credentials)/client.secret")
    let tls = TLSOptions(
        certificateFile: "\(credentials)/member.crt", keyFile: "\(credentials)/member.key",
        authorityFile: "\(credentials)/ca.crt")
    let transport = try TCPTransport(
        listen: address, secret: ClusterSecret(file: "\(credentials)/cluster.secret"), tls: tls)

    let configuration: NodeConfiguration
    if joining {
        configuration = try await transport.join(through: peers, in: files)
    } else if let position = peers.firstIndex(of: address) {
        configuration = NodeConfiguration(member: position + 1, of: peers)
    } else {
        throw Failure("--peers does not list \(address); use join to add a member")
    }

    try await RaftNode<Scheduler>.with(
        configuration, transport: transport, fileSystem: files, observe: { log("\($0)") }
    ) { node in
        var serviceOptions: ClientServiceOptions = ClientServiceOptions()
        serviceOptions.observe = { log("\($0)") }
        let service = try ClientService(
            node, listen: clientAddress, secret: clientSecret, tls: tls,
            queries: [Scheduler.status], options: serviceOptions, authorize: authorize)
        log("serving clients address=\(service.address) member=\(node.member)")
        try await withThrowingDiscardingTaskGroup { tasks in
            tasks.addTask { try await service.run() }
            tasks.addTask { await deliverJobs(node, to: webhook) }
            for await request in requests {
                do {
                    if request == SIGUSR1 {
                        log("saved a backup index=\(try await node.backup(to: backupFile).index)")
                    } else {
                        _ = try (transport.reloadTLS(), service.reloadTLS())
                        log("reloaded the TLS files")
                    }
                } catch { log("cannot handle signal \(request): \(error)") }
            }
        }
    }
}

/// Only the leader may report a delivery. A client could otherwise drop a job from the outbox.
func authorize(_: ClientIdentity, _ request: ClientRequest<Scheduler.Command>) -> Bool {
    switch request {
    case .command(.schedule), .query, .status: true
    case .command(.delivered): false
    }
}

/// Posts due jobs while this member leads. If it fails between a post and the `delivered` command,
/// the next leader posts that job again, with the same idempotency key.
func deliverJobs(_ node: RaftNode<Scheduler>, to webhook: URL) async {
    await node.whileLeader(onError: { log("cannot deliver a job: \($0)") }) { term in
        while true {
            let job = try await node.waitFor { $0.outbox.first }
            var request = URLRequest(url: webhook, timeoutInterval: 10)
            request.httpMethod = "POST"
            request.httpBody = try JSONEncoder().encode(job)
            request.allHTTPHeaderFields = [
                "Content-Type": "application/json", "Idempotency-Key": job.key,
                "Raft-Leader": "\(node.member)", "Raft-Term": "\(term.rawValue)",
            ]
            let (_, response) = try await URLSession.shared.data(for: request)
            let code = (response as? HTTPURLResponse)?.statusCode ?? 0
            guard (200..<300).contains(code) else { throw Failure("the webhook replied \(code)") }
            _ = try await node.propose(.delivered(number: job.number))
        }
    }
}
