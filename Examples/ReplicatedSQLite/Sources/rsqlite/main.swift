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
    RSQLITE_QUERY_SECONDS is the time limit of a query, 30 by default.
    """
let variables: [String: String] = ProcessInfo.processInfo.environment
let addresses: [String] = (variables["RSQLITE_PORTS"] ?? "7701,7702,7703,7711,7712,7713")
    .split(separator: ",").map { "127.0.0.1:\($0)" }
let queryTime: Duration = .seconds(variables["RSQLITE_QUERY_SECONDS"].flatMap { UInt16($0) } ?? 30)

// A client needs only these types, and not the database.
typealias API = RemoteDurableMachine<Statement, Reply>
let select: RaftQuery<API, Statement, Reply> = API.query(
    "select", argument: Statement.self, answer: Reply.self)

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
    var options: ClientServiceOptions = ClientServiceOptions()
    options.clientAddress = { [addresses] peer in
        peers.firstIndex(of: peer.address).map { addresses[$0 + 3] }
    }
    let query: RaftQuery<Durable<Database>, Statement, Reply> = RaftQuery(
        implementing: select, viewOf: Database.self
    ) { view, statement, _ in
        let label: String = String(statement.sql.prefix(60)).debugDescription
        log("\(number): query started sql=\(label)")
        defer { log("\(number): query ended sql=\(label)") }
        return try view.select(statement)
    }
    try await RaftNode<Durable<Database>>.with(
        configuration, environment: Database.Limits(queryTime: queryTime), transport: transport,
        fileSystem: files, observe: { log("\(number): \($0)") }
    ) { [options] node in
        try await ClientService(
            node, listen: addresses[number + 2], secret: nil, queries: [query], options: options
        ).run()
    }
}

func runClient(_ command: String, _ statement: Statement) async throws {
    let client: RaftClient<API> = try RaftClient(Array(addresses[3...]))
    if command == "query" {
        return try await show(client.query(select, statement, timeout: queryTime + .seconds(10)))
    }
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
