// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import SwiftRaftPlatform
import Testing

/// A process of kvd that is a cluster by itself and ready; only where blocking is allowed.
struct LoneMember {
    let process: ChildProcess
    let directory: String
    let log: FileDescriptor
    let client: SocketAddress
    let peer: SocketAddress

    /// Runs one until `body` has returned; then it is told to end.
    static func run(
        _ flags: [String] = [], _ body: @escaping @Sendable (LoneMember) throws -> Void
    ) async throws -> ProgramRun {
        let directory = TemporaryDirectory()
        defer { directory.remove() }
        return try await ProgramRun.of("kvd", arguments(directory.path) + flags) { process in
            try body(try LoneMember(process, directory.path))
            try process.send(.terminate)
        }
    }

    static func arguments(_ directory: String) -> [String] {
        [
            "--id", "1", "--data-dir", directory, "--initial-cluster", "1=127.0.0.1:0",
            "--client-address", "127.0.0.1:0",
        ]
    }

    init(_ process: ChildProcess, _ directory: String) throws {
        let output = try #require(process.standardOutput)
        let line = try text(from: output) { $0.hasSuffix("\n") }
        func address(_ name: String) throws -> SocketAddress {
            let field = line.split(whereSeparator: \.isWhitespace).first { $0.hasPrefix(name) }
            return try SocketAddress(parsing: String(field?.dropFirst(name.count) ?? ""))
        }
        client = try address("client=")
        peer = try address("peer=")
        log = try #require(process.standardError)
        self.process = process
        self.directory = directory
    }

    func send(_ text: String, over descriptor: FileDescriptor) throws {
        var rest = Array(text.utf8)
        while !rest.isEmpty {
            switch try descriptor.write(rest) {
            case .bytes(let count): rest.removeFirst(count)
            case .wouldBlock: _ = try descriptor.wait(for: .write, timeoutMilliseconds: 10_000)
            }
        }
    }

    /// Connects a client that is owed more than the sockets between them hold, and takes none of it.
    func stall() throws {
        let descriptor = try connected(to: client)
        let value = String(repeating: "x", count: 1 << 20)
        let reads = String(repeating: "GET k\r\n", count: 30)
        try send(
            "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$\(value.count)\r\n\(value)\r\n\(reads)",
            over: descriptor)
        let start = try text(from: descriptor) { $0.utf8.count > 5 }
        #expect(start.hasPrefix("+OK\r\n$1048576\r\n"))
    }

    /// Sets how many descriptors the process may have from now on.
    func limitDescriptors(to count: Int) throws {
        let child = try Process.spawn(
            "/bin/sh",
            arguments: ["-c", "prlimit --pid \(process.processID) --nofile=\(count):"])
        #expect(try child.wait(timeoutMilliseconds: 10_000) == .exited(0))
    }
}

/// A directory that does not exist yet.
struct TemporaryDirectory {
    let path = temporaryPath("kvd-test")

    /// Removes it with all that is in it.
    func remove() { Self.remove(path) }

    private static func remove(_ path: String) {
        for name in (try? Files.list(path)) ?? [] {
            let inner = "\(path)/\(name)"
            if Files.isDirectory(inner) { remove(inner) } else { try? Files.unlink(inner) }
        }
        try? Files.removeDirectory(path)
    }
}

/// A connection that was made; only where blocking is allowed.
func connected(to address: SocketAddress) throws -> FileDescriptor {
    let descriptor = try TCP.connect(to: address)
    _ = try descriptor.wait(for: .write, timeoutMilliseconds: 10_000)
    try TCP.finishConnect(descriptor)
    return descriptor
}
