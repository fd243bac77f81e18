// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@testable import Raft

/// In each test, the state machine's thread stays blocked until the call under test has ended.
@Suite(.timeLimit(.minutes(2)))
struct BusyMachineTests {
    let blocker = Blocker()

    /// Starts a read with callbacks, which delivers nil if it is served, and otherwise its error.
    func startRead(
        _ consistency: ReadConsistency, on member: ViewedMember, timeout: Interval? = nil,
        into results: AsyncStream<ReadError?>.Continuation
    ) {
        member.node.read(consistency, timeout: timeout) { _, _ in
            results.yield(nil)
        } failure: {
            results.yield($0)
        }
    }

    /// Returns the result of a read that is confirmed together with a blocking one, and so waits behind it.
    func readBehindBlockedRead(on member: ViewedMember, timeout: Interval?) async -> ReadError? {
        let (results, input) = AsyncStream.makeStream(of: ReadError?.self)
        member.node.lane.loop.perform {
            member.node.read(.stale) { _, _ in
                blocker.block()
            } failure: {
                input.yield($0)
            }
            startRead(.stale, on: member, timeout: timeout, into: input)
        }
        return await results.first { _ in true } ?? nil
    }

    @Test func `a confirmed read ends at its caller's timeout`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember()
        #expect(
            await readBehindBlockedRead(on: member, timeout: .milliseconds(50)) == .deadlineExceeded
        )
    }

    @Test func `a confirmed read ends at the member's read timeout`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember { $0.readTimeout = .milliseconds(200) }
        #expect(await readBehindBlockedRead(on: member, timeout: nil) == .overloaded)
    }

    @Test func `a query ends at its timeout while its closure runs`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember()
        await #expect(throws: ReadError.deadlineExceeded) {
            try await member.node.query(timeout: .milliseconds(50)) { _ in blocker.block() }
        }
        blocker.release()
        #expect(try await member.node.query { $0.rows } == [1])
    }

    @Test func `a proposal and a read end at their timeouts while a command runs`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember()
        member.probe.withLock { [blocker] in $0.commandBlocker = blocker }
        _ = Task { try await member.node.propose(2) }
        try await blocker.waitForEntries()
        await #expect(throws: ProposalError.self) {
            try await member.node.propose(3, timeout: .milliseconds(50))
        }
        await #expect(throws: ReadError.deadlineExceeded) {
            try await member.node.query(timeout: .milliseconds(50)) { $0.rows }
        }
    }

    @Test func `a stop ends a running query, a wait and a sequence of commands`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember()
        let commands = try await member.node.appliedCommands()
        let isWatched = Gate()
        let wait = Task<Int, any Error> {
            try await member.node.waitFor { _ -> Int? in
                isWatched.open()
                return nil
            }
        }
        try await waitUntil { isWatched.isOpen }
        let query = Task { try await member.node.query { _ in blocker.block() } }
        try await blocker.waitForEntries()
        member.node.stop()
        await #expect(throws: ReadError.stopped) { try await query.outcome }
        await #expect(throws: ReadError.stopped) { try await wait.outcome }
        await #expect(throws: ReadError.stopped) {
            try await member.node.waitFor { _ -> Int? in nil }
        }
        #expect(try await commands.first(1).isEmpty)
        #expect(member.counts.viewsAtRelease == [])
        blocker.release()
        try await member.group.stop()
    }

    @Test func `cancelling a read just as it is refused leaves the next read alone`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember { $0.core.waitingReads = 1 }
        _ = Task { try await member.node.query(.stale) { _ in blocker.block() } }
        try await blocker.waitForEntries()
        let (results, input) = AsyncStream.makeStream(of: ReadError?.self)
        let (waiting, refused) = (PendingCall(), PendingCall())
        member.node.start(waiting, .stale, nil, body: { _, _ in true }, onFailure: { _ in })
        member.node.start(refused, .stale, nil, body: { _, _ in true }, onFailure: { _ in })
        try await waitUntil { refused.isFinished }
        member.node.cancel(waiting, isRead: true)
        startRead(.stale, on: member, into: input)
        // This request comes late from a thread that has cancelled the call before the refusal.
        member.node.lane.request(.withdrawRead(refused))
        _ = await member.node.status()
        blocker.release()
        #expect(await results.first { _ in true } == .some(nil))
    }

    @Test func `cancelling a running read leaves the next read alone`() async throws {
        defer { blocker.release() }
        let member = try await ViewedMember()
        let running = Task { try await member.node.query(.stale) { _ in blocker.block() } }
        try await blocker.waitForEntries()
        let (results, input) = AsyncStream.makeStream(of: ReadError?.self)
        startRead(.linearizable, on: member, into: input)
        running.cancel()
        await #expect(throws: ReadError.cancelled) { try await running.outcome }
        // The event loop handles requests in order, so it has seen the cancellation when it answers.
        _ = await member.node.status()
        blocker.release()
        #expect(await results.first { _ in true } == .some(nil))
    }
}
