// SPDX-License-Identifier: Apache-2.0

import KVClient
import Synchronization

/// Checks KVClient against a running cluster. Tests/Process/failover/swift_client.py runs it.
///
/// It imports no other module of the package, so it also shows that a user needs none.
@main struct Checks {
    static func main() async throws {
        let endpoints = Array(CommandLine.arguments.dropFirst(2))
        guard !endpoints.isEmpty else { throw Usage() }
        try await KVClient.with(endpoints: endpoints) { client in
            let mode = CommandLine.arguments[1]
            if mode == "failover" || mode == "sharding" {
                return try await Failover(client: client, becomesSharded: mode == "sharding").run()
            }
            if mode == "groups" { return try await CrossGroupChecks(client: client).run() }
            if mode == "transfers" { return try await CrossGroupChecks(client: client).transfer() }
            for route in Executor.Route.allCases {
                await run("commands as \(route)", client) {
                    try await CommandChecks(kv: Executor(client: client, route: route)).run()
                }
            }
            await run("values", client) { try await ValueChecks(client: client).run() }
            await run("round trips", client) { try await RoundTripChecks(client: client).run() }
            await run("arguments", client) {
                try await ArgumentChecks(client: client, endpoints: endpoints).run()
            }
            await run("transactions", client) { try await BatchChecks(client, endpoints).run() }
            await run("locks", client) {
                try await LockChecks(client: client, endpoints: endpoints).run()
            }
            await run("waiting", client) { try await WaitingChecks(client, endpoints).run() }
            await run("manual", client) { try await manual(client) }
        }
        print(
            "checks=\(checks.load(ordering: .relaxed)) failures=\(failures.load(ordering: .relaxed))"
        )
    }

    private static func run(
        _ name: String, _ client: KVClient, _ body: @Sendable () async throws -> Void
    )
        async
    {
        do {
            try await client.flushdb()
            try await body()
        } catch {
            fail("\(name) threw \(error)")
        }
    }

    private struct Usage: Error, CustomStringConvertible {
        var description: String {
            "usage: KVClientChecks calls|failover|sharding|groups|transfers ENDPOINT…"
        }
    }
}

private let checks = Atomic(0)
private let failures = Atomic(0)

func fail(_ message: String, file: String = #fileID, line: Int = #line) {
    failures.add(1, ordering: .relaxed)
    print("\(file):\(line): \(message)")
}

func expect<T: Equatable>(_ actual: T, _ expected: T, file: String = #fileID, line: Int = #line) {
    checks.add(1, ordering: .relaxed)
    if actual == expected { return }
    fail(
        "got \("\(actual)".prefix(400)), expected \("\(expected)".prefix(400))", file: file,
        line: line)
}

/// Expects an error whose description contains a text, and returns it.
@discardableResult
func expectError<T>(
    _ text: String, file: String = #fileID, line: Int = #line, _ body: () async throws -> T
) async -> (any Error)? {
    do {
        fail("got \(try await body()), expected an error", file: file, line: line)
        return nil
    } catch {
        let description = "\(error)"
        let isFound = description.indices.contains { description[$0...].hasPrefix(text) }
        expect(isFound ? text : description, text, file: file, line: line)
        return error
    }
}

extension AsyncSequence {
    func collect() async throws -> [Element] { try await reduce(into: []) { $0.append($1) } }
}

struct Job: Codable, Equatable, Sendable {
    var id: Int
    var name = "resize"
}

/// Runs each typed command by one route, and compares its first key with the server's command table.
struct Executor: KVCommandExecutor {
    enum Route: CaseIterable { case call, pipeline, transaction }

    let client: KVClient
    let route: Route

    func execute<Output>(_ command: KV.Command<Output>) async throws(ClientError) -> Output {
        switch route {
        case .call:
            let keys = try? await client.call(
                ["COMMAND", "GETKEYS"].map(\.storedBytes) + command.arguments)
            let name = String(decoding: command.arguments[0], as: UTF8.self)
            let first = command.firstKey.map { String(decoding: $0, as: UTF8.self) }
            expect([name, first], [name, keys?.elements?.first?.text])
            return try await client.execute(command)
        case .pipeline: return try await client.pipeline(KV.dbsize(), command).1.get()
        case .transaction where command.arguments[0] == "KV.REVISION".storedBytes:
            return try await client.execute(command)
        case .transaction: return try await client.transaction(KV.dbsize(), command).1.get()
        }
    }
}
