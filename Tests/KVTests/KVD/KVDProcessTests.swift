// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

/// The program itself, as its users start it.
@Suite(.serialized, .timeLimit(.minutes(1))) struct `kvd as a process` {
    private func run(
        _ arguments: [String], environment: [String: String] = [:]
    ) async throws -> ProgramRun {
        try await ProgramRun.of("kvd", arguments, environment: environment)
    }

    @Test func `help and version go to standard output`() async throws {
        let help = try await run(["--help"])
        #expect(help.status == .exited(0))
        #expect(help.output.contains("--initial-cluster"))
        let version = try await run(["--version"])
        #expect(version.status == .exited(0))
        #expect(version.output.hasPrefix("kvd "))
        #expect(version.error == "")
    }

    @Test func `a bad configuration is exit code 2 and one line`() async throws {
        for arguments in [["--bogus"], ["--id", "x"], ["local-cluster", "--nodes", "0"]] {
            let run = try await run(arguments)
            #expect(run.status == .exited(2))
            #expect(run.output == "")
            #expect(run.error.hasPrefix("kvd: "))
            #expect(run.error.split(separator: "\n").count == 1)
        }
        let run = try await run([], environment: ["KVD_BOGUS": "1"])
        #expect(run.status == .exited(2))
        #expect(run.error.contains("KVD_BOGUS"))
    }

    @Test func `a port that is taken is exit code 1 and names it`() async throws {
        let listener = try TCP.listen(on: .loopback(port: 0))
        defer { listener.close() }
        let address = try TCP.localAddress(of: listener).description
        let run = try await run([
            "--id", "1", "--data-dir", "/nonexistent/kvd", "--initial-cluster", "1=127.0.0.1:1",
            "--client-address", address,
        ])
        #expect(run.status == .exited(1))
        #expect(run.error.contains(address))
    }
    @Test
    func `what was loaded through kvcli is there when the member was told to end and started`()
        async throws
    {
        let run = try await LoneMember.run { member in
            let endpoint = ["--endpoints", member.client.description]
            let load = try ProgramRun(
                of: ProgramRun.start("kvcli", endpoint + ["--pipe"], [:], "set a 1\nincr a\n"))
            #expect(load.output == "errors: 0, replies: 2\n")
            let read = try ProgramRun(of: ProgramRun.start("kvcli", endpoint + ["get", "a"]))
            #expect(read.output == "2\n")
        }
        #expect(run.status == .exited(0))
    }

    @Test func `INFO describes the system that it runs on`() async throws {
        let run = try await LoneMember.run { member in
            let client = try connected(to: member.client)
            try member.send("INFO server memory cpu\r\nQUIT\r\n", over: client)
            let info = try text(from: client) { _ in false }
            let memory = try #require(HostSystem.memoryBytes)
            #expect(HostSystem.description.split(separator: " ").count == 3)
            #expect(info.contains("os:\(HostSystem.description)\r\n"))
            #expect(info.contains("multiplexing_api:\(HostSystem.multiplexingAPI)\r\n"))
            #expect(info.contains("total_system_memory:\(memory)\r\n"))
            #expect(info.contains("used_cpu_sys_main_thread:") == HostSystem.dividesThreadTime)
        }
        #expect(run.status == .exited(0))
    }

    @Test func `SIGHUP has it go by its file as that is now`() async throws {
        let path = "/tmp/kvd-test-\(Process.processID)-\(SystemRandom.uint64()).conf"
        try Files.open(path, [.create, .write]).close()
        defer { try? Files.unlink(path) }
        let run = try await LoneMember.run(["--config", path]) { member in
            let file = try Files.open(path, [.write])
            _ = try file.write(Array("max-memory = 5mi\n".utf8))
            file.close()
            try member.process.send(.hangup)
            _ = try text(from: member.log) { $0.contains("changed=max-memory") }
            let get = try ProgramRun(
                of: ProgramRun.start(
                    "kvcli",
                    ["--endpoints", member.client.description, "config", "get", "maxmemory"]))
            #expect(get.output.contains("5242880"))
        }
        #expect(run.status == .exited(0))
    }

    @Test func `SIGTERM ends it although a client takes no replies`() async throws {
        let run = try await LoneMember.run { try $0.stall() }
        #expect(run.status == .exited(0))
    }

    @Test func `a second signal ends it at once, and says so`() async throws {
        let run = try await LoneMember.run { member in
            try member.stall()
            try member.process.send(.terminate)
            _ = try text(from: member.log) { $0.contains("shutting down signal=15") }
        }
        #expect(run.status == .exited(1))
        #expect(
            run.error.hasSuffix("kvd: received a second signal; exiting without a clean shutdown\n")
        )
    }

    @Test func `its log says no more than --log-level asks for`() async throws {
        let run = try await LoneMember.run(["--log-level", "warning"]) { _ in }
        #expect(run.status == .exited(0))
        // The tests may run in a container whose limits cause a warning.
        #expect(run.error.split(separator: "\n").filter { !$0.contains("cgroup") } == [])
    }

    @Test func `clients beyond --max-clients are told so and sent away`() async throws {
        let run = try await LoneMember.run(["--max-clients", "1"]) { member in
            let client = try connected(to: member.client)
            try member.send("PING\r\n", over: client)
            #expect(try text(from: client) { $0.hasSuffix("\r\n") } == "+PONG\r\n")
            let other = try connected(to: member.client)
            #expect(
                try text(from: other) { _ in false } == "-ERR max number of clients reached\r\n")
        }
        #expect(run.status == .exited(0))
    }

    @Test func `a local cluster passes --io-threads on to its members`() async throws {
        let directory = TemporaryDirectory()
        defer { directory.remove() }
        let (client, peer) = (try freePort(), try freePort())
        let run = try await ProgramRun.of(
            "kvd",
            [
                "local-cluster", "--nodes", "1", "--data-dir", directory.path, "--io-threads", "3",
                "--client-port", "\(client)", "--peer-port", "\(peer)",
                "--http-port", "\(try freePort())",
            ]
        ) { process in
            _ = try text(from: #require(process.standardOutput)) { $0.contains("Ctrl-C") }
            let member = try connected(to: .loopback(port: client))
            _ = try member.write(Array("INFO server\r\nQUIT\r\n".utf8))
            #expect(try text(from: member) { _ in false }.contains("kvd_io_threads:3"))
            try process.send(.kill)
        }
        #expect(run.status == .killed(.kill))
    }

    @Test func `the members of a local cluster end with it, however it ends`() async throws {
        let directory = TemporaryDirectory()
        defer { directory.remove() }
        let (client, peer) = (try freePort(), try freePort())
        let run = try await ProgramRun.of(
            "kvd",
            [
                "local-cluster", "--nodes", "1", "--data-dir", directory.path,
                "--client-port", "\(client)", "--peer-port", "\(peer)",
            ]
        ) { process in
            let table = try text(from: #require(process.standardOutput)) { $0.contains("Ctrl-C") }
            #expect(table.contains("leader  127.0.0.1:\(client)"))
            let member = try connected(to: .loopback(port: client))
            try process.send(.kill)
            #expect(try text(from: member) { _ in false } == "")
        }
        #expect(run.status == .killed(.kill))
    }

    @Test func `local clusters that start together each find a port for the dashboard`()
        async throws
    {
        let (first, second) = (TemporaryDirectory(), TemporaryDirectory())
        defer { for directory in [first, second] { directory.remove() } }
        let arguments = try [first, second].map {
            [
                "local-cluster", "--nodes", "1", "--data-dir", $0.path,
                "--client-port", "\(try freePort())", "--peer-port", "\(try freePort())",
            ]
        }
        let run = try await ProgramRun.of("kvd", arguments[0]) { one in
            let otherRun = try ProgramRun(of: ProgramRun.start("kvd", arguments[1])) { other in
                for process in [one, other] {
                    let table = try text(from: #require(process.standardOutput)) {
                        $0.contains("Ctrl-C")
                    }
                    try #require(table.contains("Dashboard: http://127.0.0.1:"))
                }
                for process in [one, other] { try process.send(.terminate) }
            }
            #expect(otherRun.status == .exited(0))
        }
        #expect(run.status == .exited(0))
    }

    private static let lastPort = Locked(UInt16(25_000 + SystemRandom.uint64() % 7_000))

    /// A port nobody listens on, outside the ranges from which the kernel gives ports to dialers and
    /// `freePorts` to the tests of transports. No port is returned twice.
    private func freePort() throws -> UInt16 {
        while true {
            let port = Self.lastPort.withLock { last in
                last += 1
                return last
            }
            guard let socket = try? TCP.listen(on: .loopback(port: port)) else { continue }
            socket.close()
            return port
        }
    }

    @Test func `a directory that another process uses is exit code 3`() async throws {
        _ = try await LoneMember.run { member in
            let other = try ProgramRun(
                of: ProgramRun.start("kvd", LoneMember.arguments(member.directory)))
            #expect(other.status == .exited(3))
            #expect(other.error.contains(member.directory))
        }
    }

    /// It needs `prlimit`, and sets a limit below the number of descriptors that `poll` would wait for.
    @Test(.enabled(if: HostSystem.multiplexingAPI == "epoll", "it needs the Linux back end"))
    func `clients and members are accepted again when there are descriptors again`()
        async throws
    {
        let run = try await LoneMember.run { member in
            try member.limitDescriptors(to: 3)
            let peer = try connected(to: member.peer)
            let client = try connected(to: member.client)
            try member.send("PING\r\n", over: client)
            try member.send("PING\r\n", over: peer)
            let log = try text(from: member.log) { $0.contains("cannot accept clients") }
            #expect(log.contains("cannot accept clients"))
            try member.limitDescriptors(to: 256)
            #expect(try text(from: client) { $0.hasSuffix("\r\n") } == "+PONG\r\n")
            // Whoever does not speak like a member is sent away.
            #expect(try text(from: peer) { _ in false } == "")
        }
        #expect(run.status == .exited(0))
    }
}
