// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import SwiftRaftPlatform

/// What the pollers of both back ends have in common. No wait here blocks for long.
@Suite(.timeLimit(.minutes(1))) struct PollerTests {
    private static func registration(_ fd: FileDescriptor, _ index: Int = 0) -> Registration {
        Registration(descriptor: fd, index: UInt32(index), generation: 0)
    }

    private static func ready(_ poller: Poller) -> [(token: UInt64, events: ReadyEvents)] {
        (0..<poller.wait(nanoseconds: 0)).map { poller.event(at: $0) }
    }

    @Test func `every descriptor has its turn when more are ready than one wait reports`() throws {
        Descriptors.raiseLimit()
        let poller = try Poller(name: "test")
        let sockets = try (0..<300).flatMap { _ in
            let (near, far) = try TCP.socketPair()
            return [near, far]
        }
        defer {
            poller.close()
            for fd in sockets { fd.close() }
        }
        for (index, fd) in sockets.enumerated() {
            try poller.add(Self.registration(fd, index), .write)
        }
        let rounds = [Self.ready(poller), Self.ready(poller)]
        #expect(rounds.map(\.count) == [EventLoop.maximumEvents, EventLoop.maximumEvents])
        #expect(Set(rounds.joined().map(\.token)).count == sockets.count)
    }

    @Test func `removing one descriptor leaves the others as they were`() throws {
        let poller = try Poller(name: "test")
        let (first, second) = (try TCP.socketPair(), try TCP.socketPair())
        let all = [first.0, first.1, second.0, second.1].enumerated().map {
            Self.registration($1, $0)
        }
        defer {
            poller.close()
            for each in all { each.descriptor.close() }
        }
        for each in all { try poller.add(each, .write) }
        try poller.remove(all[0])
        try poller.modify(all[3], .read)
        #expect(Set(Self.ready(poller).map(\.token)) == [1, 2])
        try poller.remove(all[2])
        try poller.add(all[0], .write)
        #expect(Set(Self.ready(poller).map(\.token)) == [0, 1])
    }

    @Test func `a peer that has only finished sending has not hung up`() throws {
        let poller = try Poller(name: "test")
        let (near, far) = try TCP.socketPair()
        defer {
            poller.close()
            near.close()
            far.close()
        }
        try poller.add(Self.registration(near), [.read, .write])
        try TCP.shutdownWrite(far)
        #expect(Self.ready(poller).map(\.events) == [[.readable, .writable]])
        try TCP.shutdownWrite(near)
        #expect(Self.ready(poller).map { $0.events.contains(.hangup) } == [true])
    }

    @Test func `a descriptor that was closed while watched is forgotten`() async {
        // In a process of its own, where no other test takes the number.
        await #expect(processExitsWith: .success) {
            let poller = try Poller(name: "test")
            let (near, _) = try TCP.socketPair()
            try poller.add(PollerTests.registration(near), .write)
            near.close()
            #expect(PollerTests.ready(poller).isEmpty)
            #expect(throws: SystemError.self) { try poller.remove(PollerTests.registration(near)) }
        }
    }

    @Test func `a wake-up ends a wait, however many came before`() async throws {
        try await onThread {
            let poller = try Poller(name: "test")
            defer { poller.close() }
            // More than a pipe holds.
            for _ in 0..<70_000 { poller.wake() }
            _ = poller.wait(nanoseconds: -1)
        }
    }

    @Test func `a timeout is rounded up to milliseconds`() {
        let timeouts = [-1, 0, 1, 1_000_000, 1_000_001, .max].map { pollTimeout(nanoseconds: $0) }
        #expect(timeouts == [-1, 0, 1, 1, 2, .max])
    }
}
