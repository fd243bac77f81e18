// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftJSON
import SwiftRaftPlatform

/// `kvcli check disk`: scrubs all members at once, and the replicas of each one after the other.
enum DiskCheck {
    /// What the scrubs of one member have done so far.
    private struct Result: Sendable {
        let endpoint: String
        var percent: Int = 0
        var readBytes: Int = 0
        var found: Int = 0
        var repaired: Int = 0
        var unrepaired: Int = 0
        var failure: Complaint?
    }

    /// The reply to `KV.SCRUB STATUS`.
    private struct Status {
        private let fields: ReplyFields

        init(of client: KVClient) async throws(ClientError) {
            fields = ReplyFields(try await client.call("KV.SCRUB", "STATUS"))
        }

        subscript(name: String) -> Int { fields.number(name) ?? 0 }
    }

    static func run(_ endpoints: [String], _ arguments: Arguments) async throws(Complaint)
        -> ExitCode
    {
        let results: Locked<[Result]> = Locked(endpoints.map { Result(endpoint: $0) })
        let progress: Task<Void, Never> = Task { await showProgress(results) }
        await withTaskGroup(of: Void.self) { group in
            for (index, endpoint) in endpoints.enumerated() {
                group.addTask {
                    do throws(ClientError) {
                        try await scrub(endpoint, arguments) { new in
                            results.withLock { $0[index] = new }
                        }
                    } catch {
                        results.withLock { $0[index].failure = Complaint(error, endpointCount: 1) }
                    }
                }
            }
        }
        progress.cancel()
        await progress.value
        guard !Task.isCancelled else {
            Console.complain("interrupted; the scrubs that have begun continue")
            return .interrupted
        }
        return show(results.withLock { $0 }, arguments.format)
    }

    private static func scrub(
        _ endpoint: String, _ arguments: Arguments, report: (Result) -> Void
    ) async throws(ClientError) {
        let client: KVClient = try arguments.makeClient(at: [endpoint])
        let groups: [Int] = [0] + (try await dataGroups(of: client))
        var total: Result = Result(endpoint: endpoint)
        for (position, group) in groups.enumerated() {
            var result: Result = total
            if group != 0 { _ = try await client.call("KV.GROUP", "SELECT", "\(group)") }
            let before: Status = try await Status(of: client)
            _ = try await client.call("KV.SCRUB")
            var status: Status
            repeat {
                do { try await Task.sleep(for: .milliseconds(100)) } catch { throw .cancelled }
                status = try await Status(of: client)
                result = total
                let percent: Int = status["running"] == 1 ? status["percent"] : 100
                result.percent = (100 * position + percent) / groups.count
                result.readBytes += status["read_bytes"] - before["read_bytes"]
                result.found += status["found"] - before["found"]
                result.repaired += status["repaired"] - before["repaired"]
                result.unrepaired += status["unrepaired"]
                report(result)
            } while status["running"] == 1 || status["repairing"] > 0
            guard status["scrubs"] > before["scrubs"] else {
                throw .server(message: "ERR the member restarted during the scrub")
            }
            total = result
        }
        total.percent = 100
        report(total)
        await client.close()
    }

    /// The data groups of which a node has a replica.
    static func dataGroups(of client: KVClient) async throws(ClientError) -> [Int] {
        let raft: [String: String] = try await client.call("INFO", "raft").infoFields
        guard raft["raft_sharded"] == "1", let node = raft["raft_id"].flatMap({ Int($0) }) else {
            return []
        }
        let groups: [Value] = try await client.call("KV.GROUP", "LIST").elements ?? []
        return groups.map(ReplyFields.init).filter { $0.numbers("members").contains(node) }
            .compactMap { $0.number("id") }.filter { $0 != 0 }
    }

    private static func showProgress(_ results: Locked<[Result]>) async {
        let isTerminal: Bool = FileDescriptor.standardError.isTerminal
        let erase: String = isTerminal ? "\r".padded(to: 80) + "\r" : ""
        defer { Console.write(erase, to: .standardError) }
        while (try? await Task.sleep(for: .milliseconds(isTerminal ? 200 : 2000))) != nil {
            let all: [Result] = results.withLock { $0 }
            let percent: Int = all.filter { $0.failure == nil }.map(\.percent).min() ?? 0
            let (read, found): (Int, Int) = all.reduce((0, 0)) {
                ($0.0 + $1.readBytes, $0.1 + $1.found)
            }
            let line: String = "Scrubbing: \(percent)%, \(read.megabytes) read, \(found) damaged"
            Console.write(erase + line + (isTerminal ? "" : "\n"), to: .standardError)
        }
    }

    private static func show(_ results: [Result], _ format: Arguments.Format) -> ExitCode {
        if format == .json {
            let members: [JSON] = results.map { result in
                func figure(_ count: Int) -> JSON {
                    result.failure == nil ? .integer(count) : .null
                }
                return [
                    "endpoint": .string(result.endpoint), "read_bytes": figure(result.readBytes),
                    "found": figure(result.found), "repaired": figure(result.repaired),
                    "unrepaired": figure(result.unrepaired),
                    "error": result.failure.map { .string($0.message) } ?? .null,
                ]
            }
            Console.write(JSON.array(members).outputLine, to: .standardOutput)
        } else {
            let rows: [[String]] = results.map { result in
                let figures: [String] =
                    [result.readBytes.megabytes]
                    + [result.found, result.repaired, result.unrepaired].map(String.init)
                return [result.endpoint]
                    + (result.failure == nil ? figures : figures.map { _ in "-" })
            }
            let table: Table = Table(
                header: ["ENDPOINT", "READ", "DAMAGED", "REPAIRED", "UNREPAIRED"], rows: rows)
            Console.show(table.text(isBoxed: format == .table))
        }
        for result in results {
            if let failure = result.failure {
                let isNamed: Bool = failure.message.hasPrefix("cannot connect to ")
                Console.complain((isNamed ? "" : "\(result.endpoint): ") + failure.message)
            }
            guard result.unrepaired > 0 else { continue }
            Console.complain(
                "\(result.endpoint): some damage is not repaired; see the member's log")
        }
        if results.contains(where: { $0.unrepaired > 0 }) { return .failure }
        return results.compactMap(\.failure).first?.code ?? .success
    }
}
