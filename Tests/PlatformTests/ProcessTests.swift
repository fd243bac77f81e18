// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Testing

@testable import SwiftRaftPlatform

@Suite(.timeLimit(.minutes(1))) struct `Child processes` {
    private func output(of child: ChildProcess) throws -> String {
        guard let fd = child.standardOutput else { return "" }
        var bytes: [UInt8] = []
        while true {
            switch try fd.read(appendingTo: &bytes) {
            case .endOfFile: return String(decoding: bytes, as: UTF8.self)
            case .bytes, .bufferFull: continue
            case .wouldBlock:
                guard try !fd.wait(for: .read, timeoutMilliseconds: 10_000).isEmpty else {
                    Issue.record("no output in 10 s")
                    return String(decoding: bytes, as: UTF8.self)
                }
            }
        }
    }

    private func shell(_ script: String, _ lifeline: Lifeline? = nil) throws -> ChildProcess {
        try Process.spawn(
            "/bin/sh", arguments: ["-c", script], environment: ["GREETING": "hello world"],
            inheriting: lifeline.map { [$0.childEnd] } ?? [], standardOutput: .pipe,
            standardError: .discard)
    }

    @Test func `arguments, environment, output and exit code pass through`() async throws {
        try await onThread {
            let child = try shell("echo \"$GREETING\"; cat; exit 7")
            #expect(try output(of: child) == "hello world\n", "standard input is empty")
            #expect(try child.wait(timeoutMilliseconds: 10_000) == .exited(7))
            #expect(try child.exitStatus() == .exited(7), "the status stays known")
            try child.send(.kill)
        }
    }

    @Test func `a running process has no status; a signal ends it`() async throws {
        try await onThread {
            let child = try shell("exec sleep 60")
            #expect(try child.exitStatus() == nil)
            try child.send(.terminate)
            #expect(try child.wait(timeoutMilliseconds: 10_000) == .killed(.terminate))
        }
    }

    @Test func `the end of a process wakes an event loop`() async throws {
        try await onThread {
            let child = try shell("exit 3")
            let loop = try EventLoop(name: "loop")
            let handler = Handler()
            var status: ChildProcess.ExitStatus?
            handler.onReady = { _ in
                status = try? child.exitStatus()
                loop.stop()
            }
            let registration = try loop.register(
                child.exitDescriptor, interest: .read, handler: handler)
            loop.run()
            loop.unregister(registration)
            #expect(status == .exited(3))
        }
    }

    @Test func `a program that is not there is an error that names it`() throws {
        do throws(SystemError) {
            _ = try Process.spawn("/no/such/program", standardOutput: .pipe)
            Issue.record("expected ENOENT")
        } catch {
            #expect(error.isNotFound)
            #expect(error.subject == "/no/such/program")
        }
    }

    @Test func `a child learns from its lifeline that the parent is gone`() async throws {
        try await onThread {
            let lifeline = try Lifeline()
            let child = try shell(
                "cat /dev/fd/\(lifeline.childEnd.rawValue); echo alone", lifeline)
            #expect(try child.exitStatus() == nil)
            // What the kernel does when the parent dies, however it dies.
            lifeline.parentEnd.close()
            #expect(try output(of: child) == "alone\n")
            #expect(try child.wait(timeoutMilliseconds: 10_000)?.isSuccess == true)
            lifeline.childEnd.close()
        }
    }

    @Test(.slow) func `watching a lifeline calls back when it breaks, not before`() async throws {
        try await onThread {
            // Sockets, where a broken end is an error and no signal.
            let (parentEnd, childEnd) = try TCP.socketPair()
            let gone = Gate()
            try Lifeline.watch(childEnd, onParentGone: gone.open)
            // More than fits between the two: whoever takes it all is still watching.
            var rest = [UInt8](repeating: 1, count: 1 << 20)
            while !rest.isEmpty {
                switch try parentEnd.write(rest) {
                case .bytes(let count): rest.removeFirst(count)
                case .wouldBlock: _ = try parentEnd.wait(for: .write, timeoutMilliseconds: 10_000)
                }
            }
            #expect(!gone.isOpen)
            parentEnd.close()
            gone.wait()
        }
    }

    @Test func `a child keeps no descriptor but those named`() async throws {
        try await onThread {
            let lifeline = try Lifeline()
            defer { lifeline.close() }
            let child = try shell("echo /dev/fd/*", lifeline)
            let text = try output(of: child)
            #expect(text.contains("/fd/\(lifeline.childEnd.rawValue)"))
            let listed = text.split(separator: " ").count
            // 0, 1, 2, the lifeline, and the one that reads the directory.
            #expect(listed <= 5, "\(text)")
            _ = try child.wait(timeoutMilliseconds: 10_000)
        }
    }

    @Test func `a stopped process has not ended`() async throws {
        try await onThread {
            let child = try shell("exec sleep 60")
            try child.send(.stop)
            #expect(try child.exitDescriptor.wait(for: .read, timeoutMilliseconds: 50).isEmpty)
            try child.send(.kill)
            #expect(
                try child.exitDescriptor.wait(for: .read, timeoutMilliseconds: 10_000).contains(
                    .readable))
            #expect(try child.exitStatus() == .killed(.kill))
        }
    }

    @Test(.portableBackEnd) func `no descriptor is created while a child is started`() async throws
    {
        try await onThread {
            let (isRunning, isCreated) = (Gate(), Gate())
            let (idle, other) = try TCP.socketPair()
            defer { for fd in [idle, other] { fd.close() } }
            let wasCreated = try BackEnd.whileNoDescriptorIsCreated { () throws(SystemError) in
                Thread.spawn(name: "creator") {
                    isRunning.open()
                    try? Lifeline().close()
                    isCreated.open()
                }
                isRunning.wait()
                _ = try idle.wait(for: .read, timeoutMilliseconds: 20)
                return isCreated.isOpen
            }
            #expect(!wasCreated)
            isCreated.wait()
        }
    }

    @Test func `a program starts with clean signals, whatever this process does`() async throws {
        try await onThread {
            try Signals.block([.user1, .terminate])
            Signals.ignoreBrokenPipe()
            for name in ["USR1", "TERM", "PIPE"] {
                let child = try shell("kill -\(name) $$")
                let status = try child.wait(timeoutMilliseconds: 10_000)
                #expect(status?.description.hasPrefix("killed") == true, "\(name)")
            }
        }
    }

    @Test func `the executable's own path is known`() throws {
        #expect(Files.exists(try Process.executablePath))
        #expect(Process.environment["PATH"] != nil)
    }
}

@Suite(.timeLimit(.minutes(1))) struct `Limits and clocks` {
    @Test func `the descriptor limit is at least what it was`() {
        let limit = Descriptors.raiseLimit()
        #expect(limit >= 256)
        #expect(Descriptors.raiseLimit() == limit)
    }

    @Test func `the use of memory and processors is known`() async throws {
        let resident = ProcessMemory.residentBytes
        #expect(resident > 1 << 20 && ProcessMemory.peakResidentBytes > 1 << 20)
        try await onThread {
            #expect(eventually { ProcessorTime(of: .callingThread).user > 0 })
            #expect(eventually { ProcessorTime(of: .process).user > 0 })
        }
    }

    @Test func `clocks go forward and random bytes differ`() {
        let before = SystemClock.monotonicNanoseconds()
        #expect(SystemClock.monotonicNanoseconds() >= before)
        #expect(SystemClock.wallMilliseconds() > 1_700_000_000_000)
        #expect(SystemRandom.uint64() != SystemRandom.uint64())
        #expect(SystemRandom.bytes(count: 32) != SystemRandom.bytes(count: 32))
        #expect(
            SystemRandom.bytes(count: 1000).suffix(32) != SystemRandom.bytes(count: 1000).suffix(32)
        )
        let digits = SystemRandom.hexadecimal(byteCount: 32)
        #expect(digits.count == 64 && digits.allSatisfy { $0.isHexDigit && !$0.isUppercase })
    }
}
