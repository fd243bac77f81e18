// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Watches what becomes of commands with tokens: works out from the log which tokens are remembered, and
/// so what each command is to be told.
struct TokenJudge {
    /// A command with a token where it is committed.
    struct Record {
        let token: CommandToken
        /// The checksum of the command's bytes.
        let command: UInt32
        let outcome: RecordOutcome
        /// The checksum of the output.
        let digest: UInt32
        /// How many bytes the output has.
        let size: Int
    }

    private struct Use {
        let command: UInt32
        let digest: UInt32
        let index: LogIndex
        let begin: ClusterTime
        /// By the table's own count.
        let byteCount: Int
        /// False if the reply was too long to keep.
        let isKept: Bool
    }

    /// For how long no token makes room for another, in milliseconds.
    private static let age: Int64 = 10_000

    private let profile: SessionProfile
    /// Those remembered; looked up only.
    private var uses: [[UInt8]: Use] = [:]
    /// Their tokens, in the order in which they end, and then of their use.
    private var ends: [(token: [UInt8], end: ClusterTime)] = []
    private var byteCount = 0
    /// All that were ever used; looked up only.
    private var everUsed: Set<[UInt8]> = []
    /// What was reached and is not counted yet.
    private var reached: [SimulationMark] = []
    /// By number of a command that nobody else carries out: how often it was.
    private var counts: [Int: Int] = [:]
    var docket: Docket

    init(_ profile: SessionProfile, docket: Docket) {
        self.profile = profile
        self.docket = docket
    }

    /// What was reached since it was asked last.
    mutating func takeReached() -> [SimulationMark] {
        guard !reached.isEmpty else { return [] }
        defer { reached.removeAll(keepingCapacity: true) }
        return reached
    }

    /// Whether a token was used before.
    func isKnown(_ token: CommandToken) -> Bool { everUsed.contains(token.bytes) }

    /// A command with a token is committed.
    /// - Parameter number: Which of those commands it is that nobody else carries out; nil if it is none.
    /// - Parameter expected: The checksum of what such a command gives for the so-manieth time.
    mutating func committed(
        _ record: Record, number: Int?, in entry: LogEntry,
        expected: (_ number: Int, _ times: Int) -> UInt32
    ) {
        // Its member's stream has ended: nobody looks at its token.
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
        // How long the reply will be is not known yet.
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
            milliseconds: entry.time.milliseconds + Int64(record.token.window))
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
