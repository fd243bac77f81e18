// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftPlatform

/// Keeps a subscription connected: subscribes on one member, checks that member's health, and
/// subscribes on another member when it fails.
struct PushConnection: Sendable {
    /// The commands that subscribe a new connection. Each gets one reply.
    typealias Commands =
        @Sendable (_ isReconnection: Bool, _ position: KV.ChangeStart?) -> [Command]

    let inbox: PushInbox
    private let client: KVClient
    private let commands: Commands
    private let timer = InterruptibleTimer()
    /// The first one is tried next.
    private var endpoints: [String]

    private static let checkInterval = Duration.seconds(1)
    /// A member that has been out of contact with the leader for longer is abandoned. An election
    /// takes less time.
    private static let maximumAgeMilliseconds: Int64 = 5000
    private static let maximumEndpoints = 128

    init(_ client: KVClient, commands: @escaping Commands) {
        self.client = client
        self.commands = commands
        endpoints = client.sender.loop.status.endpointsByPreference
        inbox = PushInbox { [timer] in timer.interrupt() }
    }

    /// Subscribes on the first member that accepts. The first connection has the client's timeout.
    mutating func connect(isReconnection: Bool) async throws(ClientError) -> CommandSender {
        let budget = TimeBudget(isReconnection ? nil : client.options.timeout)
        var delay = ContentionDelay()
        while true {
            let sender = try client.dedicated.open(endpoints, for: inbox)
            do throws(ClientError) {
                try await subscribe(on: sender, isReconnection, budget)
                return sender
            } catch {
                await disconnect(sender)
                if error.isAnswer || budget.isSpent { throw error }
                try await delay.wait()
            }
        }
    }

    /// Replaces the connection whenever it fails, until the task is cancelled, the client is closed,
    /// or a member refuses the subscription.
    mutating func maintain(_ first: CommandSender) async {
        var sender = first
        while true {
            while await isHealthy(sender) {}
            await disconnect(sender)
            while !inbox.hasSpace, !isEnding { await timer.wait(Self.checkInterval) }
            if isEnding { return inbox.finish(.success(())) }
            do throws(ClientError) {
                sender = try await connect(isReconnection: true)
            } catch {
                return inbox.finish(isEnding ? .success(()) : .failure(error))
            }
        }
    }

    private var isEnding: Bool { Task.isCancelled || client.dedicated.isClosed }

    private mutating func subscribe(
        on sender: CommandSender, _ isReconnection: Bool, _ budget: TimeBudget
    ) async throws(ClientError) {
        inbox.beginConnection { [weak sender] in sender?.loop.loop.wake() }
        _ = try await sender.call(Command(words: "HELLO", "3"), timeout: budget.left).get()
        if client.options.findsMembers {
            let list = await sender.call(Command(words: "KV.MEMBER", "LIST"), timeout: budget.left)
            if case .failure(let error) = list, !error.isAnswer { throw error }
            let found = (try? list.get())?.clientAddresses.filter { !endpoints.contains($0) } ?? []
            endpoints += found.prefix(max(0, Self.maximumEndpoints - endpoints.count))
        }
        let request = ClientRequest(pipeline: commands(isReconnection, inbox.position))
        let replies = try await sender.loop.send(request, timeout: budget.left).get()
        for reply in replies.elements ?? [] { _ = try reply.result(from: sender.endpoint).get() }
        inbox.confirm(isReconnection: isReconnection)
    }

    /// Waits for the next check, and returns whether the connection is still useful.
    private func isHealthy(_ sender: CommandSender) async -> Bool {
        await timer.wait(Self.checkInterval)
        if isEnding { return false }
        // The reply would be behind messages for which the inbox has no space.
        guard inbox.hasSpace else { return true }
        switch await sender.call(Command(words: "KV.AGE"), timeout: nil) {
        case .success(let age): return age.integer ?? 0 < Self.maximumAgeMilliseconds
        // A server that refuses the command is still there.
        case .failure(let error): return error.isAnswer
        }
    }

    /// Closes a connection, and rotates the endpoints so that another one is tried first.
    private mutating func disconnect(_ sender: CommandSender) async {
        let used = sender.endpoint
        client.dedicated.release(sender, isReusable: false)
        await sender.loop.whenClosed()
        // After a lost connection, the loop already prefers the next member.
        let next = endpoints.firstIndex(of: used).map { max($0, 1) } ?? 1
        endpoints = Array(endpoints[next...] + endpoints[..<next])
    }
}

/// A wait that another thread can end early. An interrupt between two waits ends the next one.
private final class InterruptibleTimer: Sendable {
    private let state = Locked<(sleep: Task<Void, Never>?, isInterrupted: Bool)>((nil, false))

    func wait(_ time: Duration) async {
        let sleep = Task { _ = try? await Task.sleep(for: time) }
        let isInterrupted = state.withLock { state in
            state.sleep = sleep
            return state.isInterrupted
        }
        if isInterrupted { sleep.cancel() }
        await withTaskCancellationHandler {
            await sleep.value
        } onCancel: {
            sleep.cancel()
        }
        state.withLock { $0 = (nil, false) }
    }

    func interrupt() {
        let sleep = state.withLock { state in
            state.isInterrupted = true
            return state.sleep
        }
        sleep?.cancel()
    }
}
