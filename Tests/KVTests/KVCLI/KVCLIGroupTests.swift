// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftAdmin
import SwiftRaftPlatform
import Testing

@testable import kvcli

private func parse(_ line: String) throws(Complaint) -> Arguments.Action {
    try Arguments(parsing: line.split(separator: " ").map { Array($0.utf8) }, environment: [:])
        .action
}

private func status(settled: Bool, steps: Int, remaining: Int = 0) -> String {
    "%5\r\n+sharded\r\n:1\r\n+settled\r\n:\(settled ? 1 : 0)\r\n+slots_planned\r\n:200\r\n"
        + "+slots_remaining\r\n:\(remaining)\r\n+steps\r\n*\(steps)\r\n"
        + String(repeating: "+step\r\n", count: steps)
}

private func value(_ text: String) throws -> Value {
    var parser = ReplyParser()
    parser.append(Array(text.utf8))
    return try #require(try parser.next())
}

/// Group 1, without a leader, has the ranges 0-9, 20-29 and so on.
private func list(ranges: Int) -> String {
    let slots = (0..<ranges).map { "*2\r\n:\(20 * $0)\r\n:\(20 * $0 + 9)\r\n" }.joined()
    return "*1\r\n*10\r\n+id\r\n:1\r\n+slots\r\n*\(ranges)\r\n\(slots)+leader\r\n$-1\r\n"
        + "+members\r\n*2\r\n:1\r\n:3\r\n+keys\r\n:123456789\r\n"
}

@Suite(.timeLimit(.minutes(1))) struct KVCLIGroupTests {
    private func run(_ line: String) async throws -> (ProgramRun, requests: [String]) {
        let polls = Locked(0)
        let server = try ScriptedServer { words in
            switch words[1] {
            case "LIST": return .reply(list(ranges: 1))
            case "STATUS":
                let isFirst = polls.withLock { exchange(&$0, with: 1) } == 0
                return .reply(status(settled: !isFirst, steps: isFirst ? 1 : 0))
            case "ADD" where words.count == 3:
                return .reply(
                    "-CONFIRM it is final. These stop working: A; B. Repeat the command\r\n")
            default: return .reply("*1\r\n+do it\r\n")
            }
        }
        defer { server.stop() }
        let words = line.split(separator: " ").map(String.init)
        let run = try await ProgramRun.of(
            "kvcli", ["--endpoints", server.address.description] + words, input: "y\n")
        return (run, server.commands.map { $0.dropFirst().joined(separator: " ") })
    }

    @Test(arguments: [
        ("group add 2 --replicas 5 --dry-run", "ADD 2 REPLICAS 5 DRYRUN"),
        ("group remove 3 --no-wait", "REMOVE 3"), ("slots move 7 --to 2 --no-wait", "MOVE 7 7 2"),
        ("database move 15 --to 2 --no-wait", "MOVEDB 15 2"),
        ("rebalance --cancel --no-wait", "CANCEL"), ("drain 4 --undo --no-wait", "UNDRAIN 4"),
    ]) func `a change that does not wait sends one request and shows the plan`(
        line: String, request: String
    ) async throws {
        let (run, requests) = try await run(line)
        #expect(run.status == .exited(0) && run.output.hasPrefix("Plan:\n  do it\n"))
        #expect(requests == [request])
    }

    @Test(arguments: [
        "group", "group add 0", "group add 256", "group remove", "group list --yes", "drain x",
        "slots move 1-2", "slots move 2-1 --to 1", "slots move 0-16384 --to 1",
        "slots move 1-2-3 --to 1", "database move 0 --to 1", "database move 16 --to 1",
        "database move 1", "--db 16 ping", "--db 1 bench", "--db 1 --endpoints redis://a/2 ping",
        "rebalance --cancel --replicas 3", "rebalance --replicas 8", "rebalance --dry-run=1",
    ]) func `a malformed command is a usage error`(line: String) {
        #expect(#expect(throws: Complaint.self) { try parse(line) }?.code == .badUsage)
    }

    @Test func `sharding lists what stops working, and needs --yes without a terminal`()
        async throws
    {
        let (refused, few) = try await run("group add")
        #expect(refused.status == .exited(1) && !few.contains("ADD 1 CONFIRM"))
        #expect(
            refused.error.hasPrefix("Warning: it is final. These stop working:\n  - A\n  - B\n"))
        let (confirmed, all) = try await run("group add --yes")
        #expect(all.suffix(4) == ["ADD 1 CONFIRM", "STATUS", "STATUS", "LIST"])
        #expect(confirmed.status == .exited(0) && confirmed.output.hasSuffix("Done.\n"))
        #expect(confirmed.error.contains("kvcli rebalance --cancel"))
    }

    @Test func `a plan that ends without the change is a failure`() async throws {
        let (run, _) = try await run("group remove 1")
        #expect(run.status == .exited(1) && run.error.contains("cancelled or replaced"))
    }

    @Test func `the list fits 80 columns, and its JSON is complete`() throws {
        let long = try #require(GroupList(try value(list(ranges: 800))))
        for format in [Arguments.Format.simple, .table] {
            #expect(long.render(format).split(separator: "\n").allSatisfy { $0.count <= 80 })
        }
        #expect(long.render(.simple).hasSuffix("8000   0-9,20-29,40-49,60-69,80-89 +795\n"))
        #expect(
            GroupList(try value(list(ranges: 2)))?.render(.json)
                == #"[{"id":1,"slots":[[0,9],[20,29]],"leader":null,"members":[1,3],"keys":123456789,"databases":[]}]"#
                + "\n")
    }

    @Test func `the wait reports a standstill once, and does not wait for a leader for ever`()
        throws
    {
        let moving = try #require(
            PlanStatus(try value(status(settled: false, steps: 2, remaining: 50))))
        let placed = try #require(PlanStatus(try value(status(settled: true, steps: 1))))
        #expect(moving.progress == "2 steps left, 150 of 200 slots moved (75 %)")
        var progress = PlanProgress()
        let polls = [(moving, 0), (moving, 30), (moving, 60), (placed, 61), (placed, 76)]
        #expect(
            polls.map { progress.record($0, at: .seconds($1)) }
                == [.waiting, .stalled, .waiting, .waiting, .done])
    }

    @Test(arguments: [1, 4])
    func `a load sends every command once, to its leader if that has a client`(clients: Int) throws
    {
        let reply =
            "*2\r\n*3\r\n:0\r\n:0\r\n*2\r\n+::1\r\n:1\r\n*3\r\n:1\r\n:3\r\n*2\r\n+b\r\n:1\r\n"
        let slots = try #require(SlotMap(try value(reply)))
        #expect(slots.nodes == ["[::1]:1", "b:1"])
        var routes = LoadRoutes(slots, clients: clients, requests: 8) { UInt16($0 % 4) }
        #expect(routes.clientNodes == (clients == 1 ? [1] : [0, 1, 1, 1]))
        let sent = (0..<clients).map { client in Array(AnyIterator { routes.next(for: client) }) }
        #expect(sent == (clients == 1 ? [Array(0..<8)] : [[0, 4], [1, 2, 3, 5, 6, 7], [], []]))
    }
}
