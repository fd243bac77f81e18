// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// What a run of one of the package's programs left behind.
struct ProgramRun: Sendable {
    var status: ChildProcess.ExitStatus?
    var output = ""
    var error = ""

    /// Runs a program to its end, on a thread of its own: nothing here may block a task.
    /// - Parameters:
    ///   - input: What it reads from standard input.
    ///   - meanwhile: Called while it runs; may block.
    static func of(
        _ program: String, _ arguments: [String], environment: [String: String] = [:],
        input: String? = nil,
        meanwhile: @escaping @Sendable (ChildProcess) throws -> Void = { _ in }
    ) async throws -> ProgramRun {
        try await withCheckedThrowingContinuation { continuation in
            Thread.spawn(name: program) {
                continuation.resume(
                    with: Result {
                        try ProgramRun(
                            of: start(program, arguments, environment, input), meanwhile: meanwhile)
                    })
            }
        }
    }

    /// Calls `meanwhile`, and then waits for the end of a program; only where blocking is allowed.
    ///
    /// Pass every child to this initializer, which always reaps it. While the test process has a zombie child, the exit
    /// tests of Swift Testing never finish.
    init(of child: ChildProcess, meanwhile: (ChildProcess) throws -> Void = { _ in }) throws {
        defer {
            try? child.send(.kill)
            _ = try? child.wait(timeoutMilliseconds: 10_000)
        }
        try meanwhile(child)
        output = try child.standardOutput.map { try text(from: $0) { _ in false } } ?? ""
        error = try child.standardError.map { try text(from: $0) { _ in false } } ?? ""
        status = try child.wait(timeoutMilliseconds: 10_000)
    }

    /// Starts a program; SwiftPM puts them beside the tests.
    static func start(
        _ program: String, _ arguments: [String], _ environment: [String: String] = [:],
        _ input: String? = nil
    ) throws -> ChildProcess {
        // On macOS, a helper program loads the tests from a file inside the `.xctest` bundle.
        let paths: [String] = [try Process.executablePath] + CommandLine.arguments
        let tests: String = paths.first { $0.contains(".xctest") } ?? CommandLine.arguments[0]
        let folders: ArraySlice<Substring> = tests.split(
            separator: "/", omittingEmptySubsequences: false
        )
        .dropLast().prefix { !$0.hasSuffix(".xctest") }
        let executable: String = folders.joined(separator: "/") + "/\(program)"
        guard let input else {
            return try Process.spawn(
                executable, arguments: arguments, environment: environment,
                standardOutput: .pipe, standardError: .pipe)
        }
        return try Process.spawn(
            "/bin/sh",
            arguments: ["-c", "printf %s \"$INPUT\" | \"$0\" \"$@\"", executable] + arguments,
            environment: environment.merging(["INPUT": input]) { $1 },
            standardOutput: .pipe, standardError: .pipe)
    }
}

/// What comes from a descriptor until it ends or there is enough; only where blocking is allowed.
func text(from fd: FileDescriptor, until isEnough: (String) -> Bool) throws -> String {
    var bytes: [UInt8] = []
    while !isEnough(String(decoding: bytes, as: UTF8.self)) {
        switch try fd.read(appendingTo: &bytes) {
        case .bytes: continue
        case .endOfFile, .bufferFull: return String(decoding: bytes, as: UTF8.self)
        case .wouldBlock:
            guard try !fd.wait(for: .read, timeoutMilliseconds: 20_000).isEmpty else {
                throw SystemError(call: "read", errno: 110)
            }
        }
    }
    return String(decoding: bytes, as: UTF8.self)
}
