// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks the outcomes of commands with idempotency tokens against an independent model of the token table.
///
/// The model computes from the committed log which tokens are remembered, and so which outcome each
/// command must have.
struct TokenChecker {
    /// A committed command with an idempotency token.
    struct Record {
        let token: CommandToken
        /// The checksum of the command's bytes.
        let command: UInt32
        let outcome: RecordOutcome
        /// The checksum of the output.
        let digest: UInt32
        /// The size of the output in bytes.
        let size: Int
    }

    private struct Use {
        let command: UInt32
        let digest: UInt32
        let index: LogIndex
        let begin: ClusterTime
        /// The size in bytes that the members count for this idempotency token against their memory limit.
        let byteCount: Int
        /// False if the command's reply was too long to keep for retries.
        let isKept: Bool
    }

    /// The minimum age at which an idempotency token may be evicted for another one, in milliseconds.
    private static let age: Int64 = 10_000

    private let profile: SessionProfile
    /// The first use of each idempotency token that is still remembered. Never iterated.
    private var uses: [[UInt8]: Use] = [:]
    /// The remembered idempotency tokens, sorted by their expiry times, and then by the order of use.
    private var ends: [(token: [UInt8], end: ClusterTime)] = []
    private var byteCount = 0
    /// All idempotency tokens that have ever been used. Never iterated.
    private var everUsed: Set<[UInt8]> = []
    /// The coverage points that were reached and have not been counted yet.
    private var reached: [SimulationMark] = []
    /// How often each workload command was executed, by its number. Only one client proposes each such command.
    private var counts: [Int: Int] = [:]
    var docket: Docket

    init(_ profile: SessionProfile, docket: Docket) {
        self.profile = profile
        self.docket = docket
    }

    /// Returns and clears the coverage points that were reached since the last call.
    mutating func takeReached() -> [SimulationMark] { exchange(&reached, with: []) }

    /// Whether an idempotency token was used before, even if it has been forgotten since.
    func isKnown(_ token: CommandToken) -> Bool { everUsed.contains(token.bytes) }

    /// Checks the outcome of a committed command with an idempotency token against the model.
    /// - Parameter number: The number of the workload's command; nil if the executions of this
    ///   command are not counted.
    /// - Parameter expected: Returns the checksum of the output for the nth execution of a numbered command.
    mutating func committed(
        _ record: Record, number: Int?, in entry: LogEntry,
        expected: (_ number: Int, _ times: Int) -> UInt32
    ) {
        // The incarnation that proposed the command has ended its command stream, so the token
        // table never saw the command.
        if case .refused(.outcomeUnknown) = record.outcome { return }
        var name: String {
            "a command with token \(Self.hexadecimal(record.token.bytes)) at \(entry.index)"
        }
        forgetOver(at: entry.time)
        let known = uses[record.token.bytes]
        let due = due(record, known, entry.time)
        if record.outcome != due {
            docket.note(
                property(broken: record.outcome, due), found: "\(name): \(record.outcome)",
                expected: "\(due)")
        }
        if let known, case .repeated = due, known.digest != record.digest {
            docket.note(
                "every reply to a repeat equals the first", found: "\(name): \(record.digest)",
                expected: "\(known.digest), as at \(known.index)")
        }
        guard due == .executed else { return }
        remember(record, in: entry)
        guard let number else { return }
        let times = counts[number, default: 0] + 1
        counts[number] = times
        let answer = expected(number, times)
        if answer != record.digest {
            docket.note(
                "each command with a token takes effect at most once",
                found: "\(name) gives \(record.digest)",
                expected: "\(answer), for execution number \(times)")
        }
    }

    private mutating func due(
        _ record: Record, _ known: Use?, _ now: ClusterTime
    ) -> RecordOutcome {
        if let known {
            guard known.command == record.command else {
                return .refused(.rejected(.tokenMismatch))
            }
            return known.isKept ? .repeated(known.index) : .refused(.executed(at: known.index))
        }
        // The size of the reply is not known before the execution, so there must be space for the largest one.
        let needed = Self.byteCount(of: CommandToken.lengths.upperBound, SessionModel.replyBytes)
        while uses.count >= profile.tokenLimit || byteCount + needed > profile.tokenBytes {
            guard let first = ends.first, let use = uses[first.token],
                now.milliseconds - use.begin.milliseconds >= Self.age
            else { return .refused(.rejected(.tooManyTokens)) }
            reached.append(.tokenCrowdedOut)
            forgetFirst()
        }
        return .executed
    }

    private mutating func remember(_ record: Record, in entry: LogEntry) {
        let token = record.token.bytes
        let end = ClusterTime(
            milliseconds: entry.time.milliseconds + Int64(record.token.windowMilliseconds))
        let reply = record.size <= SessionModel.replyBytes ? record.size : 0
        let use = Use(
            command: record.command, digest: record.digest, index: entry.index, begin: entry.time,
            byteCount: Self.byteCount(of: token.count, reply),
            isKept: record.size <= SessionModel.replyBytes)
        uses[token] = use
        ends.insert((token, end), at: ends.lastIndex { $0.end <= end }.map { $0 + 1 } ?? 0)
        byteCount += use.byteCount
        everUsed.insert(token)
    }

    private mutating func forgetOver(at now: ClusterTime) {
        while let first = ends.first, first.end <= now { forgetFirst() }
    }

    private mutating func forgetFirst() {
        byteCount -= uses.removeValue(forKey: ends.removeFirst().token)?.byteCount ?? 0
    }

    private static func byteCount(of token: Int, _ reply: Int) -> Int { 160 + token + reply }

    private func property(broken outcome: RecordOutcome, _ due: RecordOutcome) -> String {
        switch (outcome, due) {
        case (.executed, .repeated): "each command with a token takes effect at most once"
        case (_, .refused(.rejected(.tokenMismatch))): "a token is of one command"
        case (.repeated, .executed): "a token is forgotten when its window ends"
        case (.executed, .refused): "no token is taken in for which there is no room"
        case (.refused, _): "a command with a token is not refused without a reason"
        case (.executed, _), (.repeated, _), (.session, _):
            "a command with a token is answered as such"
        }
    }

    private static func hexadecimal(_ bytes: [UInt8]) -> String {
        bytes.map { String($0, radix: 16) }.joined(separator: ".")
    }
}
