// SPDX-License-Identifier: Apache-2.0

import Foundation
import Raft
import RaftTransport

import class Foundation.FileHandle

let usage: String = """
    usage: rsqlite cluster DIRECTORY          run three members in this process
           rsqlite member|join DIRECTORY N    run member N of 1 to 3, or replace it
           rsqlite execute|query SQL [ARG]…   run one statement
           rsqlite load SQL                   execute it for each line of tab-separated input
    RSQLITE_PORTS lists three peer ports and three client ports on 127.0.0.1.
    """
let addresses: [String] =
    (ProcessInfo.processInfo.environment["RSQLITE_PORTS"] ?? "7701,7702,7703,7711,7712,7713").split(
        separator: ","
    ).map { "127.0.0.1:\($0)" }
let select: RaftQuery<Durable<Database>, Statement, Reply> = RaftQuery(
    "select", throwing: { try $0.machine.select($1) })

func log(_ text: String) { FileHandle.standardError.write(Data("\(text)\n".utf8)) }

func show(_ reply: Reply) throws {
    if let error = reply.error { throw SQLError(description: error) }
    for row in reply.rows ?? [] { print(row.map { $0 ?? "NULL" }.joined(separator: "|")) }
    fflush(nil)
}

func runMember(_ number: Int, in directory: String, joining: Bool = false) async throws {
    let (peers, files): ([String], POSIXFileSystem) = (
        Array(addresses[..<3]), .init(directory: directory)
    )
    // Joining needs a secret. Outside a demonstration, use `ClusterSecret(file:)` and a client secret.
    let secret: ClusterSecret = try ClusterSecret(Array("for this example only".utf8))
    let transport: TCPTransport = try TCPTransport(listen: peers[number - 1], secret: secret)
    var configuration: NodeConfiguration = NodeConfiguration(member: number, of: peers)
    if joining { configuration = try await transport.join(through: peers, in: files) }
    configuration.options.windowBytes = 16 << 20
    try await RaftNode<Durable<Database>>.with(
        configuration, environment: Database.Limits(), transport: transport, fileSystem: files,
        observe: { log("\(number): \($0)") }
    ) { node in
        try await ClientService(node, listen: addresses[number + 2], secret: nil, queries: [select])
            .run()
    }
}

func runClient(_ command: String, _ statement: Statement) async throws {
    let client: RaftClient<Durable<Database>> = try RaftClient(Array(addresses[3...]))
    if command == "query" { return try await show(client.query(select, statement)) }
    if command == "execute" { return try await show(client.propose(statement).output) }
    try await withThrowingTaskGroup { tasks in
        for (count, line) in AnyIterator({ readLine() }).enumerated() {
            if count >= 32, let reply: Reply = try await tasks.next() { try show(reply) }
            let fields: [Substring.UTF8View] = line.utf8.split(
                separator: 9, omittingEmptySubsequences: false)
            let call: Statement = Statement(
                sql: statement.sql, arguments: fields.compactMap { String($0) })
            tasks.addTask { try await client.propose(call, timeout: .seconds(50)).output }
        }
        for try await reply in tasks { try show(reply) }
    }
}

do {
    let words: [String] = Array(CommandLine.arguments.dropFirst())
    guard words.count >= 2, addresses.count == 6 else { throw SQLError(description: usage) }
    if words[0] == "cluster" {
        try await withThrowingDiscardingTaskGroup { tasks in
            for number in 1...3 {
                tasks.addTask { try await runMember(number, in: "\(words[1])/\(number)") }
            }
        }
    } else if ["execute", "query", "load"].contains(words[0]) {
        try await runClient(words[0], Statement(sql: words[1], arguments: Array(words[2...])))
    } else {
        guard ["member", "join"].contains(words[0]), words.count == 3, let number = Int(words[2]),
            1...3 ~= number
        else { throw SQLError(description: usage) }
        try await runMember(number, in: words[1], joining: words[0] == "join")
    }
} catch {
    log("\(error)")
    exit(1)
}
