// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The id of a client call.
public struct CallID: Hashable, Comparable, Sendable {
    /// The call's number, counted from 0 in the order in which calls were made.
    public let rawValue: Int

    /// Orders calls from older to newer.
    public static func < (a: CallID, b: CallID) -> Bool { a.rawValue < b.rawValue }
}

/// The outcome of a client call.
public enum CallOutcome: Hashable, Sendable {
    /// The call has not ended.
    case waiting
    /// The command was applied at this index.
    case applied(LogIndex)
    /// The read was served from the state at this index.
    case answered(LogIndex)
    /// The command was definitely not executed.
    case rejected
    /// The command may or may not have been executed.
    case unknown
    /// The read was not served.
    case unavailable
}

/// Checks the outcomes that clients get against the committed log.
///
/// A command is identified by its member stream and sequence number, which map each command in the log to its call.
struct CallChecker {
    enum Kind: Hashable {
        case command
        case linearizableRead
        case staleRead
    }

    /// Who made a call, and therefore gets its outcome.
    enum Origin: Hashable {
        /// A direct call of a `SimulatedCluster` method. No client waits for it.
        case hand
        /// A read that the simulator makes only for the checkers. No client waits for it.
        case probe
        case client(Int)
        /// A client with a session.
        case session(Int)
        /// A request of the member's server. `token` identifies its batch of requests, and `ordinal` its position there.
        case server(token: UInt64, ordinal: Int)
        /// A request of the member's server to open, renew or close a session.
        case operation(token: UInt64)
    }

    struct Call {
        let kind: Kind
        /// The position, among the group's members, of the member that received the call.
        let member: Int
        let origin: Origin
        /// The checksum of a command's bytes.
        let digest: UInt32
        /// The last entry that was committed when the call was made.
        let floor: LogIndex
        /// For a linearizable read, a lower bound on cluster time when the call was made.
        var time: TimeFloor?
        var outcome = CallOutcome.waiting
        /// The index of the committed entry that holds the command.
        var index: LogIndex?
        /// The checksum of the command's output on the reference state machine, which applies every entry without faults.
        var outputDigest: UInt32?
        /// True if the command was too long for one entry when it was proposed.
        var isLarge: Bool = false
    }

    private struct Stream {
        /// The sequence number of the stream's last committed command.
        var last: UInt64 = 0
        /// The number of the call for each sequence number, beginning with sequence number 1; nil for a sequence number
        /// that a part of a large command has taken.
        var calls: [Int?] = []
        /// True once the member has accepted a large command. Its parts take sequence numbers that belong to no call.
        var hasLargeCommand: Bool = false
    }

    private(set) var calls: [Call] = []
    private let docket: Docket
    private(set) var acknowledged = 0
    /// The number of pending calls on each member.
    private(set) var openCounts: [Int]
    /// The calls and the progress of each incarnation's stream of commands. Never iterated.
    private var streams: [StreamID: Stream] = [:]
    /// For each member, the number of the first call that may still be pending.
    private var firstOpen: [Int]

    init(members: Int, docket: Docket) {
        self.docket = docket
        firstOpen = Array(repeating: 0, count: members)
        openCounts = firstOpen
    }

    mutating func addMember() {
        firstOpen.append(calls.count)
        openCounts.append(0)
    }

    /// The number of pending calls on all members.
    var openCount: Int { openCounts.reduce(0, +) }

    private mutating func fail(_ property: String, _ found: String, _ expected: String) {
        docket.note(property, found: found, expected: expected)
    }

    /// Records a new call, and returns its number.
    mutating func make(
        _ kind: Kind, on member: Int, for origin: Origin, digest: UInt32 = 0, floor: LogIndex
    ) -> Int {
        calls.append(
            Call(kind: kind, member: member, origin: origin, digest: digest, floor: floor))
        openCounts[member] += 1
        return calls.count - 1
    }

    /// Records the lower bound on cluster time at the start of a linearizable read.
    mutating func made(_ call: Int, at time: TimeFloor?) { calls[call].time = time }

    /// Records the sequence numbers that a member has assigned to consecutive calls, beginning with call `first`.
    mutating func accepted(
        _ first: Int, _ sequences: Range<UInt64>, in stream: StreamID, isLarge: Bool = false
    ) {
        while streams[stream]?.hasLargeCommand == true,
            let count = streams[stream]?.calls.count, UInt64(count) + 1 < sequences.lowerBound
        {
            streams[stream]?.calls.append(nil)
        }
        if isLarge { streams[stream, default: Stream()].hasLargeCommand = true }
        for offset in 0..<sequences.count {
            streams[stream, default: Stream()].calls.append(first + offset)
            calls[first + offset].isLarge = isLarge
        }
        if let count = streams[stream]?.calls.count, UInt64(count) + 1 != sequences.upperBound {
            fail("sequences count commands", "\(sequences)", "up to \(count)")
        }
    }

    /// The number of the call whose command has a given sequence number in a member's stream of commands.
    func call(_ sequence: UInt64, in stream: StreamID) -> Int? {
        guard let calls = streams[stream]?.calls, sequence > 0, sequence <= calls.count else {
            return nil
        }
        return calls[Int(sequence) - 1]
    }

    /// Checks a committed entry: each command appears once, in the order of its stream, and was not rejected.
    /// - Parameters:
    ///   - entry: The entry, with its large commands joined by a ``CommandJoiner``.
    ///   - roles: What each record was before that; empty if the entry has no record of a large command.
    ///   - outputs: The checksums of the commands' outputs on the reference machine, in order.
    mutating func committed(
        _ entry: LogEntry, roles: [CommandJoiner.Role] = [], outputs: [UInt32]
    ) {
        guard entry.kind == .commands else { return }
        let records = (try? CommandRecord.all(in: entry)) ?? []
        for (ordinal, record) in records.enumerated() {
            let role: CommandJoiner.Role = roles.isEmpty ? .ordinary : roles[ordinal]
            if role == .part { continue }
            guard let call = call(record.sequence, in: record.stream),
                let last = streams[record.stream]?.last
            else {
                return fail(
                    "only commands that were proposed are in the log",
                    "sequence \(record.sequence) of \(hexadecimal(record.stream.rawValue)) at "
                        + "\(entry.index)", "a command that a member accepted")
            }
            if (role == .end) != calls[call].isLarge {
                fail(
                    "exactly the commands that exceed an entry travel in parts",
                    "call \(call) at \(entry.index)",
                    calls[call].isLarge ? "parts and an end record" : "one record")
            }
            // A command that is split into parts may be overtaken by later commands of its stream. So check only that
            // it is not committed twice.
            if role == .end ? calls[call].index != nil : record.sequence <= last {
                fail(
                    "a command is in the log at most once, and in its stream's order",
                    "call \(call), sequence \(record.sequence), at \(entry.index)",
                    "a sequence after \(last)")
            }
            streams[record.stream]?.last = max(last, record.sequence)
            if calls[call].outcome == .rejected {
                fail(
                    "a rejected command is never executed", "call \(call) at \(entry.index)",
                    "not in the log")
            }
            if digest(of: record) != calls[call].digest,
                record.operation != RejectedRecord.operation
            {
                fail(
                    "a command arrives in the log as it was proposed",
                    "call \(call) at \(entry.index), digest \(digest(of: record))",
                    "\(calls[call].digest)")
            }
            if entry.index <= calls[call].floor {
                fail(
                    "a command stands after all that was committed before it was proposed",
                    "call \(call) at \(entry.index)", "after \(calls[call].floor)")
            }
            calls[call].index = entry.index
            calls[call].outputDigest = outputs[ordinal]
        }
    }

    /// Checks the reply that a client gets against the output of the reference machine.
    mutating func answered(_ call: Int, with digest: UInt32) {
        guard let expected = calls[call].outputDigest, expected != digest else { return }
        docket.noteDifference(
            "an answer is what the log gives on a machine that never fails",
            found: "call \(call), reply digest \(digest)", expected: "reply digest \(expected)")
    }

    private func digest(of record: CommandRecord) -> UInt32 {
        var reader = record.payload
        guard let bytes = try? reader.read(count: reader.remaining) else { return 0 }
        return CRC32C.checksum(bytes, in: 0..<bytes.count)
    }

    /// Records the outcome of a call, and checks it against the log.
    /// - Returns: False if the call had already ended.
    mutating func end(_ call: Int, _ outcome: CallOutcome) -> Bool {
        guard calls[call].outcome == .waiting else {
            let both = calls[call].outcome
            fail("a call ends once", "call \(call): \(both), then \(outcome)", "one outcome")
            return false
        }
        calls[call].outcome = outcome
        openCounts[calls[call].member] -= 1
        switch outcome {
        case .waiting, .unknown, .unavailable: break
        case .applied(let index):
            if calls[call].isOfCaller { acknowledged += 1 }
            if calls[call].index != index {
                fail(
                    "what is acknowledged is committed", "call \(call) at \(index)",
                    calls[call].index.map { "at \($0)" } ?? "nothing: it is not in the log")
            }
        case .answered(let index):
            if calls[call].isOfCaller { acknowledged += 1 }
            if calls[call].kind == .linearizableRead, index < calls[call].floor {
                fail(
                    "a read sees all that was committed before it began",
                    "call \(call) answered at index \(index) on member \(calls[call].member + 1)",
                    "at least \(calls[call].floor)")
            }
        case .rejected:
            if let index = calls[call].index {
                fail(
                    "a rejected command is never executed", "call \(call) at \(index)",
                    "not in the log")
            }
        }
        return true
    }

    /// The pending calls on a member.
    mutating func open(of member: Int) -> [Int] {
        let open: [Int] = calls.indices.dropFirst(firstOpen[member]).filter {
            calls[$0].member == member && calls[$0].outcome == .waiting
        }
        firstOpen[member] = open.first ?? calls.count
        return open
    }
}

extension CallChecker.Call {
    /// Whether a reply to this call counts toward the simulation's total of acknowledged calls. Calls that a server
    /// makes for its clients do not, because those clients count the replies themselves.
    var isOfCaller: Bool {
        switch origin {
        case .server, .operation, .probe: false
        case .hand, .client, .session: true
        }
    }
}
