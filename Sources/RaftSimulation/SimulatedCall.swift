// SPDX-License-Identifier: Apache-2.0

public import Raft

/// A request that a simulated client makes to a member: a proposal or a read.
public enum SimulatedCall<Machine: StateMachine & ~Copyable> {
    /// Proposes a batch of commands.
    case propose([Machine.Command])
    /// Reads the state machine with the given consistency, and records the closure's result as text.
    case observe(ReadConsistency, (borrowing Machine) -> String)

    /// Returns a call that proposes one command.
    public static func propose(_ command: Machine.Command) -> SimulatedCall { .propose([command]) }

    /// Returns a call that performs a linearizable read.
    public static func read<Value>(_ body: @escaping (borrowing Machine) -> Value) -> SimulatedCall
    {
        .observe(.linearizable) { "\(body($0))" }
    }
}

/// The identity of one client call in a run. You can omit a call without changing the others.
public struct ClientCall: Hashable, Comparable, Sendable {
    /// The client's number, counted from 0.
    public var client: Int
    /// The call's number among the calls of its client, counted from 0.
    public var number: Int

    /// Creates a call identity.
    public init(client: Int, number: Int) {
        self.client = client
        self.number = number
    }

    /// Orders calls by client, then by number.
    public static func < (a: ClientCall, b: ClientCall) -> Bool {
        (a.client, a.number) < (b.client, b.number)
    }
}

/// Hands out the numbers of one client's calls, each with its own random stream.
///
/// A call's random choices depend only on the seed, the client and the call's number. So omitting one call does not
/// change the others.
struct CallTickets {
    let random: SplitMix64
    let limit: Int
    /// The numbers of the client's calls to skip, in ascending order. A shrunk failing case omits
    /// the calls it does not need.
    let omitted: [Int]
    private(set) var next = 0
    /// The number of calls that the client has made, not counting omitted ones.
    private(set) var made = 0
    private var nextOmitted = 0
    private var isClosed = false

    init(random: SplitMix64, limit: Int, omitted: [Int]) {
        self.random = random
        self.limit = limit
        self.omitted = omitted
    }

    /// Returns the number and the random stream of the next call, or nil if the client has no calls left.
    mutating func take() -> (number: Int, random: SplitMix64)? {
        while nextOmitted < omitted.count, omitted[nextOmitted] == next {
            nextOmitted += 1
            next += 1
        }
        guard next < limit, !isClosed else { return nil }
        defer {
            next += 1
            made += 1
        }
        return (next, random.split("call", UInt64(next)))
    }

    /// Stops the client's calls: `take()` returns nil from now on.
    mutating func close() { isClosed = true }
}
