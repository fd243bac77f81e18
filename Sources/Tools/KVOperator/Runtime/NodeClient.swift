// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftAdmin
internal import SwiftRaftHTTPClient
internal import SwiftRaftJSON
internal import SwiftRaftPlatform
internal import SwiftRaftSupport

/// Talks to the kvd processes of one cluster during one reconciliation. Thread-safe.
final class NodeClient: Sendable {
    private struct Reply: Sendable {
        let status: Int
        let body: JSON

        var failure: Survey.Failure {
            Survey.Failure(
                text: "answers \(status) \(body["message"].asString ?? "")", isDenial: status == 403
            )
        }
    }

    private let cluster: KvdCluster
    private let pods: [Pod]
    private let logins: [Credentials.Login]
    /// A temporary file with the CA certificates; nil without TLS.
    private let authorityFile: String?

    private static let attemptsToCatchUp: Int = 5
    private static let parallelRequests: Int = 8

    init(_ seen: Observation, _ credentials: Credentials) throws {
        let cluster: KvdCluster = seen.cluster
        (self.cluster, pods, logins) = (cluster, seen.pods, credentials.logins)
        authorityFile = try credentials.authorities.map { bytes in
            let path: String = "/tmp/\(cluster.name).\(cluster.namespace).ca.crt"
            let file: FileDescriptor = try Files.open(path, [.write, .create, .truncate])
            defer { file.close() }
            try Files.pwrite(file, bytes, at: 0)
            return path
        }
    }

    deinit { if let authorityFile { try? Files.unlink(authorityFile) } }

    func survey() -> Survey {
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
        askWhoCanStop(&survey)
        return survey
    }

    /// Each node answers for itself, and the leader for those that do not answer.
    private func askWhoCanStop(_ survey: inout Survey) {
        guard let leader = survey.leader else { return }
        var questions: [Int: (id: Int, recipient: Int)] = [:]
        for member in leader.report.members {
            guard let ordinal = cluster.ordinal(ofPeer: member.address) else { continue }
            let answers: Bool = survey.report(of: ordinal)?.id == member.id
            questions[ordinal] = (member.id, answers ? ordinal : leader.ordinal)
        }
        let results: [(ordinal: Int, result: Result<Reply, Survey.Failure>)] = inParallel(
            questions.keys.sorted()
        ) { [questions] ordinal throws(Survey.Failure) in
            let (id, recipient): (Int, Int) = questions[ordinal] ?? (0, ordinal)
            let subject: String = recipient == ordinal ? "self" : "\(id)"
            return try self.request(
                "/v1/cluster/members/\(subject)/can-stop", from: recipient, timeout: 10_000)
        }
        for (ordinal, result) in results {
            let recipient: Int = questions[ordinal]?.recipient ?? ordinal
            let pod: String = cluster.pod(recipient)
            switch result {
            case .success(let reply) where reply.body["canStop"].isPresent:
                survey.verdicts[ordinal] = StopVerdict(reply.body)
            case .success(let reply)
            where [404, 405].contains(reply.status) && recipient == ordinal:
                survey.hasPodWithoutCanStop = true
            case .success(let reply):
                survey.verdicts[ordinal] = .notYet(reason: "\(pod) \(reply.failure.text)")
            case .failure(let failure):
                survey.verdicts[ordinal] = .notYet(reason: "\(pod) \(failure.text)")
            }
        }
    }

    /// Returns the results in the order of the ordinals.
    private func inParallel<Answer: Sendable>(
        _ ordinals: [Int], _ body: @escaping @Sendable (Int) throws(Survey.Failure) -> Answer
    ) -> [(ordinal: Int, result: Result<Answer, Survey.Failure>)] {
        let results: Locked<[Int: Result<Answer, Survey.Failure>]> = Locked([:])
        let queue: Locked<[Int]> = Locked(ordinals)
        let workers: [Gate] = ordinals.prefix(Self.parallelRequests).map { _ in Gate() }
        for finished in workers {
            Thread.spawn(name: "survey") {
                while let ordinal = queue.withLock({ $0.popLast() }) {
                    let result: Result<Answer, Survey.Failure> = Result {
                        () throws(Survey.Failure) in try body(ordinal)
                    }
                    results.withLock { $0[ordinal] = result }
                }
                finished.open()
            }
        }
        for finished in workers { finished.wait() }
        return results.withLock { $0 }.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    private func ask(_ ordinals: [Int], _ survey: inout Survey) {
        let results: [(ordinal: Int, result: Result<JSON, Survey.Failure>)] = inParallel(ordinals) {
            ordinal throws(Survey.Failure) in try self.get("/v1/cluster", from: ordinal)
        }
        survey.answers.removeAll { ordinals.contains($0.ordinal) }
        for (ordinal, result) in results {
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
        let reply: Reply = try request(path, from: ordinal, timeout: 3000)
        guard reply.status == 200, reply.body.isPresent else { throw reply.failure }
        return reply.body
    }

    /// - Parameter timeout: In milliseconds.
    private func request(_ path: String, from ordinal: Int, timeout: Int) throws(Survey.Failure)
        -> Reply
    {
        let isPlaintext: Bool =
            authorityFile == nil || pods.contains { $0.ordinal == ordinal && $0.isPlaintext }
        let url: String = "\(isPlaintext ? "http" : "https")://\(cluster.host(ordinal)):8080"
        guard let endpoint = HTTPEndpoint(url: url) else {
            throw Survey.Failure(text: "has an invalid name")
        }
        var timeouts: HTTPClient.Timeouts = HTTPClient.Timeouts()
        (timeouts.connect, timeouts.call) = (2000, timeout)
        for login in logins {
            let pair: String = Base64.encode(
                Array("\(login.user):".utf8) + login.password)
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
            return Reply(status: response.status, body: JSON(parsing: response.body) ?? .null)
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
