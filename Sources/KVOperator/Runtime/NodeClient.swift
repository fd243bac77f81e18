// SPDX-License-Identifier: Apache-2.0

internal import KVCLISupport
internal import RESP
internal import SwiftRaftHTTPClient
internal import SwiftRaftJSON
internal import SwiftRaftPlatform
internal import SwiftRaftSupport

/// Talks to the kvd processes of one cluster during one reconciliation. Thread-safe.
final class NodeClient: Sendable {
    private let cluster: KvdCluster
    private let logins: [Credentials.Login]
    /// A temporary file with the CA certificates; nil without TLS.
    private let authorityFile: String?

    private static let attemptsToCatchUp: Int = 5
    private static let parallelRequests: Int = 8

    init(_ cluster: KvdCluster, _ credentials: Credentials) throws {
        (self.cluster, logins) = (cluster, credentials.logins)
        authorityFile = try credentials.authorities.map { bytes in
            let path: String = "/tmp/\(cluster.name).\(cluster.namespace).ca.crt"
            let file: FileDescriptor = try Files.open(path, [.write, .create, .truncate])
            defer { file.close() }
            try Files.pwrite(file, bytes, at: 0)
            return path
        }
    }

    deinit { if let authorityFile { try? Files.unlink(authorityFile) } }

    func survey(_ pods: [Pod]) -> Survey {
        var survey: Survey = Survey()
        ask(pods.filter(\.isScheduled).map(\.ordinal), &survey)
        survey.fixTargets()
        for attempt in 1...Self.attemptsToCatchUp where !survey.lagging.isEmpty {
            Thread.pause(milliseconds: 50 * attempt)
            ask(survey.lagging, &survey)
        }
        // Without its map, a leader would make a sharded cluster look unsharded.
        while let leader = survey.leader?.ordinal {
            do {
                survey.map = GroupMap(try get("/v1/groups", from: leader))
                break
            } catch {
                survey.answers.removeAll { $0.ordinal == leader }
                survey.failures[leader] = error
            }
        }
        return survey
    }

    private func ask(_ ordinals: [Int], _ survey: inout Survey) {
        let results: Locked<[Int: Result<JSON, Survey.Failure>]> = Locked([:])
        let queue: Locked<[Int]> = Locked(ordinals)
        let workers: [Gate] = ordinals.prefix(Self.parallelRequests).map { _ in Gate() }
        for finished in workers {
            Thread.spawn(name: "survey") {
                while let ordinal = queue.withLock({ $0.popLast() }) {
                    let result: Result<JSON, Survey.Failure> = Result { () throws(Survey.Failure) in
                        try self.get("/v1/cluster", from: ordinal)
                    }
                    results.withLock { $0[ordinal] = result }
                }
                finished.open()
            }
        }
        for finished in workers { finished.wait() }
        survey.answers.removeAll { ordinals.contains($0.ordinal) }
        for (ordinal, result) in results.withLock({ $0 }).sorted(by: { $0.key < $1.key }) {
            switch result.map(NodeReport.init) {
            case .success(let report?):
                survey.answers.append(Survey.Answer(ordinal: ordinal, report: report))
            case .success(nil):
                survey.failures[ordinal] = Survey.Failure(text: "is not a member yet")
            case .failure(let failure): survey.failures[ordinal] = failure
            }
        }
    }

    private func get(_ path: String, from ordinal: Int) throws(Survey.Failure) -> JSON {
        let url: String =
            "\(authorityFile == nil ? "http" : "https")://\(cluster.host(ordinal)):8080"
        guard let endpoint = HTTPEndpoint(url: url) else {
            throw Survey.Failure(text: "has an invalid name")
        }
        var timeouts: HTTPClient.Timeouts = HTTPClient.Timeouts()
        (timeouts.connect, timeouts.call) = (2000, 3000)
        for login in logins {
            let pair: String = Base64.encode(Array("\(login.user):".utf8) + login.password)
            let request: HTTPClientRequest = HTTPClientRequest(
                "GET", path, headers: ["authorization": "Basic \(pair)"])
            let response: HTTPClientResponse
            do {
                response = try HTTPClient(endpoint: endpoint, tls: tlsFiles, timeouts: timeouts)
                    .send(request, bodyLimit: 2 << 20)
            } catch {
                // The details of other errors vary, and each change would rewrite the status.
                guard case .tls = error else {
                    throw Survey.Failure(text: "does not answer on port 8080: see its log")
                }
                throw Survey.Failure(text: "cannot be reached: \(error)", isDenial: true)
            }
            guard response.status != 401 else { continue }
            let body: JSON = JSON(parsing: response.body) ?? .null
            guard response.status == 200, body.isPresent else {
                throw Survey.Failure(
                    text: "answers \(response.status) \(body["message"].asString ?? "")",
                    isDenial: response.status == 403)
            }
            return body
        }
        throw Survey.Failure(
            text: "rejects the password in Secret \(cluster.authSecret)", isDenial: true)
    }

    func send(_ command: [String], to ordinal: Int) throws(RequestFailure) {
        let reply: Value
        do { reply = try connect(to: ordinal).call(command.map(\.word)) } catch {
            let reason: String = (error as? ServerLink.Broken)?.reason ?? "\(error)"
            throw RequestFailure(
                cause: .temporary, description: "\(cluster.pod(ordinal)): \(reason)")
        }
        guard let text = reply.errorText else { return }
        throw RequestFailure(cause: reply.isPassingError ? .temporary : .refused, description: text)
    }

    private func connect(to ordinal: Int) throws -> ServerLink {
        let tls: TLSContext? = authorityFile == nil ? nil : try TLSContext(tlsFiles)
        for login in logins {
            let server: ServerLink.Server = ServerLink.Server(
                place: "\(cluster.host(ordinal)):6379", tls: tls, user: login.user,
                password: login.password)
            do { return try ServerLink(server, timeout: .seconds(10)) } catch is Complaint {
                continue
            }
        }
        throw ServerLink.Broken(reason: "the password is wrong")
    }

    private var tlsFiles: TLSFiles { TLSFiles(authorities: authorityFile) }
}
