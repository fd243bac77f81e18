// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftPlatform

/// Takes the messages that members send by themselves, and goes on with another member when one dies.
struct Listener {
    /// Asks a member to send them, each time anew.
    typealias Begin = @Sendable (KVClient) async throws(ClientError) -> Void

    let arguments: Arguments
    let begin: Begin
    /// Called for each message, one after the other; as long as it blocks, no more are sent.
    let take: @Sendable (Value) -> Void

    /// How often a member is asked whether it is still one of those that know what happens.
    private static let pause = Duration.milliseconds(500)
    /// For how long it may know nothing new: an election takes less.
    private static let oldestMilliseconds: Int64 = 5000

    /// Whether a command is answered by messages, one after the other.
    static func isMeant(by command: [[UInt8]]) -> Bool {
        let name = String(decoding: command.first ?? [], as: UTF8.self).uppercased()
        return name == "KV.WATCH"
            || ["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"].contains(name) && command.count > 1
    }

    /// Runs until the task is cancelled; fails if not even the first member can be found.
    func run() async throws(Complaint) {
        var endpoints = arguments.endpoints
        var hasBegun = false
        while !Task.isCancelled {
            do throws(ClientError) {
                let client = try KVClient(
                    endpoints: endpoints,
                    options: arguments.clientOptions(.none, database: arguments.database),
                    listener: take)
                do throws(ClientError) {
                    _ = try await client.call("HELLO", "3")
                    if hasBegun { Console.complain("reconnected to \(client.endpoint)") }
                    try await begin(client)
                    hasBegun = true
                    if let members = try? await client.call("KV.MEMBER", "LIST").clientAddresses {
                        endpoints += members.filter { !endpoints.contains($0) }
                    }
                    while try await knowsWhatHappens(client) {
                        try? await Task.sleep(for: Self.pause)
                    }
                    Console.complain(
                        "\(client.endpoint) has lost contact with the other members; trying another one"
                    )
                } catch {
                    await client.close()
                    throw error
                }
                await client.close()
            } catch {
                if Task.isCancelled { return }
                guard hasBegun, !Self.isRefusal(error) else {
                    throw Complaint(error, endpointCount: endpoints.count)
                }
                Console.complain("\(error)")
                try? await Task.sleep(for: Self.pause)
            }
            // Whoever comes next is tried first.
            endpoints.append(endpoints.removeFirst())
        }
    }

    private func knowsWhatHappens(_ client: KVClient) async throws(ClientError) -> Bool {
        guard !Task.isCancelled else { throw .cancelled }
        do throws(ClientError) {
            let age = try await client.call("KV.AGE").integer ?? 0
            return age < Self.oldestMilliseconds
        } catch {
            // Redis has no such command, nor others that would know more.
            if Self.isRefusal(error) { return true }
            throw error
        }
    }

    private static func isRefusal(_ error: ClientError) -> Bool {
        if case .server = error { true } else { false }
    }

    /// Listens to what a command asks for, in a database, and prints what comes.
    static func print(
        _ command: [[UInt8]], _ database: Int, _ arguments: Arguments, _ style: ReplyFormatter.Style
    ) async throws(Complaint) {
        // Each channel is confirmed by itself.
        let name = Array(command.prefix(1))
        let isFollowing = command[0].text.uppercased() == "KV.WATCH"
        let requests = isFollowing ? [command] : command.dropFirst().map { name + [$0] }
        @Sendable func show(_ message: Value) {
            let value = message.elements.map { Value.array($0) } ?? message
            Console.write(ReplyFormatter.format(value, style), to: .standardOutput)
        }
        Console.note("Reading messages... (press Ctrl-C to quit)")
        try await Listener(arguments: arguments) { client throws(ClientError) in
            if database != arguments.database { _ = try await client.call("SELECT", "\(database)") }
            for request in requests { show(try await client.call(request)) }
        } take: { message in
            show(message)
        }.run()
    }
}
