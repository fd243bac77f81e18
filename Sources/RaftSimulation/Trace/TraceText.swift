// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Formats trace lines in columns: time, member, event and details.
///
/// Each member has its own position within the second column, so that a reader can follow one member down the page.
struct TraceText {
    let start: MonotonicTime
    let members: Int
    /// The id of the additional (hosted) Raft group whose lines are formatted, or nil for the primary group.
    let group: GroupID?
    /// Looks up an injected fault by the number that its trace line holds.
    let fault: (Int) -> Fault?
    /// Returns the descriptions of a call's command and output, given the call's number.
    let call: (Int) -> (command: String?, output: String?)

    /// The column headings.
    static let header = "    seconds  member   event         details"

    /// Formats one trace line.
    func line(_ line: Trace.Line) -> String {
        let (what, details) = words(line)
        let time = Self.seconds(line.time - start)
        let lane = Self.pad(lane(line.member), to: 7)
        return "\(time)  \(lane)  \(Self.pad(what, to: 12))  \(details)"
    }

    /// Formats a free-text note as a trace line, with the time since the start of the run.
    static func note(_ text: String, after time: Interval) -> String {
        "\(seconds(time))  # \(text)"
    }

    private func lane(_ member: UInt16) -> String {
        if let group { return "g\(group.rawValue)" + (member > 0 ? ":\(member)" : "") }
        guard member > 0 else { return String(repeating: "-", count: members) }
        return (1...max(members, 1)).map { $0 == Int(member) ? "\($0)" : "." }.joined()
    }

    private func words(_ line: Trace.Line) -> (what: String, details: String) {
        let (a, b, c) = (line.a, line.b, line.c)
        switch line.kind {
        case .start: return ("starts", "incarnation \(a)")
        case .loaded: return ("loaded", Self.identities[min(Int(a), 2)])
        case .recovered: return ("recovered", "last index \(a), term \(b), boot count \(c)")
        case .stored: return ("stored", "")
        case .founded: return ("bootstrapped", "cluster established")
        case .frame: return (Self.message(b), "from \(a), \(c) bytes")
        case .connected: return ("connected", "to \(a), \(b == 0 ? "control" : "bulk")")
        case .disconnected: return ("disconnected", "from \(a)")
        case .refused: return ("refused", a == 0 ? "unknown peer" : "handshake with \(a)")
        case .turn: return ("iteration", Self.turn(line))
        case .role:
            let leader = c == 0 ? "no leader" : "leader \(c)"
            return ("becomes", "\(Self.role(a)) in term \(b), \(leader)")
        case .logDone: return ("synced", "log jobs through \(a)")
        case .logRead: return ("read back", "")
        // If the state machine provides no `stateHash`, most states are not hashed, and `b` is 0.
        case .applied: return ("applied", b == 0 ? "to \(a)" : "to \(a), state \(hexadecimal(b))")
        case .proposed: return ("proposes", proposal(Int(a), Int(b)))
        case .read: return ("reads", "call \(a)")
        case .acknowledged:
            let output = call(Int(a)).output.map { ": \($0)" } ?? ""
            return ("acknowledges", "call \(a), applied at \(b)\(output)")
        case .answered: return ("answers", "call \(a), as of \(b)")
        case .rejected: return ("rejected", "call \(a)")
        case .unknown: return ("unknown", "call \(a): outcome unknown")
        case .unavailable: return ("unavailable", "call \(a)")
        case .down: return ("DOWN", Self.ends[min(Int(a), 2)])
        case .fault: return ("FAULT", fault(Int(a)).map { "\($0)" } ?? "number \(a)")
        case .ended: return ("ended", "")
        }
    }

    private func proposal(_ first: Int, _ count: Int) -> String {
        let commands = (first..<first + count).compactMap { call($0).command }
        return "call \(first), "
            + (commands.count == count && count > 0
                ? commands.joined(separator: ", then ") : "\(count) commands")
    }

    private static let identities = ["an empty disk", "an unfinished bootstrap", "existing data"]
    private static let ends = ["killed", "power cut", "exited"]

    private static func turn(_ line: Trace.Line) -> String {
        let role = pad(role(line.d & 0xFF), to: 9)
        let marks = [("log", line.a), ("commit", line.b), ("applied", line.c)]
            .map { "\($0) \(pad("\($1)", to: $0 == "applied" ? 0 : 6))" }.joined(separator: " ")
        return "\(role) term \(pad("\(line.d >> 8)", to: 4))  \(marks)"
    }

    private static func role(_ number: UInt64) -> String {
        guard let role = UInt8(exactly: number).flatMap(Role.init(rawValue:)) else { return "?" }
        return role == .preCandidate ? "pre-cand." : "\(role)"
    }

    private static func message(_ kind: UInt64) -> String {
        guard let kind = UInt8(exactly: kind).flatMap(WireMessage.Kind.init(rawValue:)) else {
            return "frame"
        }
        switch kind {
        case .preVoteRequest: return "pre-vote?"
        case .preVoteReply: return "pre-vote"
        case .voteRequest: return "vote?"
        case .voteGranted: return "vote yes"
        case .voteRefused: return "vote no"
        case .entries: return "append"
        case .appendAccepted: return "append ok"
        case .appendRejected: return "append no"
        case .heartbeat: return "heartbeat"
        case .heartbeatReply: return "heartbeat ok"
        case .commitNotice: return "commit"
        case .syncNotice: return "synced"
        case .readIndexRequest: return "read index?"
        case .readIndexReply: return "read index"
        case .forward: return "forward"
        case .forwardAdmitted: return "forward ok"
        case .bootstrap: return "bootstrap"
        case .versionQuestion: return "versions?"
        case .versionAnswer: return "versions"
        case .snapshotPart: return "snapshot"
        case .snapshotReceipt: return "snapshot ok"
        case .snapshotRequest: return "snapshot?"
        case .stateMark: return "checksum"
        case .haltReport: return "halt"
        case .value: return "value"
        case .difference: return "difference"
        case .health: return "health"
        case .logRepair: return "log repair"
        case .membership: return "members"
        case .timeoutNow: return "timeout now"
        case .transferRequest: return "transfer?"
        case .transferVoteRequest: return "transfer vote?"
        }
    }

    /// Formats a time in seconds with six decimals, right-aligned for the first column.
    static func seconds(_ time: Interval) -> String {
        let micros = time.nanoseconds / 1000
        let fraction = "\(1_000_000 + micros % 1_000_000)".dropFirst()
        let text = "\(micros / 1_000_000).\(fraction)"
        return String(repeating: " ", count: max(0, 11 - text.utf8.count)) + text
    }

    private static func pad(_ text: String, to width: Int) -> String {
        text + String(repeating: " ", count: max(0, width - text.utf8.count))
    }
}
