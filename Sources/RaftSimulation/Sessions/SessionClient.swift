// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A session client that proposes each command any number of times on any members, and compares the replies.
///
/// It does not always wait for a reply before it retries. This type only chooses the steps, and
/// ``SessionDriver`` performs them.
struct SessionClient {
    /// A command that the client has not acknowledged yet.
    struct Command {
        let sequence: UInt64
        /// The checksum of the first output that the client has received.
        var answer: UInt32?
        /// True if the client no longer retries the command, and will acknowledge it without a reply.
        var isAbandoned = false
    }

    enum Step {
        case operate(SessionOperation)
        case propose(SessionStamp)
        /// Proposes a command with this idempotency token. The number, 0 or 1, selects one of the two commands that the
        /// client uses with tokens.
        case name(CommandToken, Int)
        /// Leaves the session unused for this long.
        case idle(Interval)
        case nothing
    }

    let profile: SessionProfile
    private let number: UInt8
    var random: SplitMix64
    private var oddities: SplitMix64
    private(set) var session: ClientSession?
    private var former: ClientSession?
    private(set) var commands: [Command] = []
    /// The call number of the session operation in progress.
    var operation: Int?
    /// The session id and sequence number of each pending call, by call number. Never iterated.
    private var sequences: [Int: SessionStamp] = [:]
    /// True once a reply has said that the session has ended.
    private var hasEnded = false

    init(_ profile: SessionProfile, number: Int, random: SplitMix64) {
        self.profile = profile
        self.number = UInt8(truncatingIfNeeded: number)
        self.random = random
        oddities = random.split("oddities")
    }

    /// Draws the client's next step.
    mutating func next() -> Step {
        guard operation == nil else { return .nothing }
        if profile.oddOneIn > 0, oddities.next(below: profile.oddOneIn) == 0 { return oddity() }
        if random.next(below: 5) == 0 { return name() }
        guard let session else { return .operate(.open(lifetime: drawLifetime())) }
        if hasEnded, random.next(below: 4) == 0 {
            // Stop using the ended session, so that a later step opens a new one.
            forget()
            return .nothing
        }
        switch random.next(below: 32) {
        case 0..<12: return begin()
        case 12..<20: return tryAgain { $0.answer == nil && !$0.isAbandoned }
        case 20..<24: return tryAgain { $0.answer != nil }
        case 24..<28: return acknowledge()
        case 28: return repeatAcknowledged(session)
        case 29: return abandon()
        case 30: return .operate(.keepAlive(session.id))
        default:
            guard random.next(below: 4) == 0 else { return .nothing }
            if random.next(below: 2) == 0 { return .operate(.close(session.id)) }
            let lifetime = profile.lifetime.nanoseconds
            return .idle(Interval(nanoseconds: lifetime / 2 + random.next(below: lifetime)))
        }
    }

    /// Draws the lifetime of a new session. If `oddOneIn` is set, it varies, and is sometimes out of range.
    private mutating func drawLifetime() -> Interval {
        let usual = profile.lifetime.nanoseconds
        let odd: [UInt64] = [0, usual / 4, usual / 2, 100 * 86_400_000_000_000]
        guard profile.oddOneIn > 0, let lifetime = oddities.pick(odd + [usual, usual]) else {
            return profile.lifetime
        }
        return Interval(nanoseconds: lifetime)
    }

    /// Draws a command whose sequence number is outside the current session's window, or that belongs to an old session.
    private mutating func oddity() -> Step {
        if let former, oddities.next(below: 2) == 0 {
            return .propose(
                SessionStamp(
                    session: former.id, sequence: 1 + oddities.next(below: former.last + 2),
                    acknowledgedThrough: 0))
        }
        guard let session else { return .nothing }
        let acknowledged = session.finishedThrough + oddities.next(below: 2)
        let distance = oddities.next(below: 2) == 0 ? 0 : 1025 + oddities.next(below: 3)
        return .propose(
            SessionStamp(
                session: session.id, sequence: acknowledged + distance,
                acknowledgedThrough: acknowledged))
    }

    /// Chooses a step that proposes a command with one of a few idempotency tokens.
    ///
    /// Because tokens recur, the proposal may be a retry, a misuse of another command's token, or a new use of a token
    /// that has expired.
    private mutating func name() -> Step {
        let bytes = [number, UInt8(random.next(below: 6))]
        let window: UInt32 = [40, 700, 3000, 60_000][Int(random.next(below: 4))]
        return .name(
            CommandToken(bytes, windowMilliseconds: window), random.next(below: 6) == 0 ? 1 : 0)
    }

    private mutating func begin() -> Step {
        guard let stamp = session?.begin() else { return acknowledge() }
        commands.append(Command(sequence: stamp.sequence))
        return .propose(stamp)
    }

    private mutating func tryAgain(_ isMeant: (Command) -> Bool) -> Step {
        let meant = commands.filter(isMeant)
        guard let session, !meant.isEmpty else { return .nothing }
        let command = meant[Int(random.next(below: UInt64(meant.count)))]
        return .propose(session.stamp(of: command.sequence))
    }

    /// Acknowledges some commands that were answered or abandoned. The client's next command carries the acknowledgment.
    private mutating func acknowledge() -> Step {
        let count = 1 + random.next(below: profile.window)
        for command in commands.filter({ $0.answer != nil || $0.isAbandoned }).prefix(Int(count)) {
            session?.finish(command.sequence)
            commands.removeAll { $0.sequence == command.sequence }
        }
        return .nothing
    }

    private mutating func abandon() -> Step {
        guard !commands.isEmpty else { return .nothing }
        commands[Int(random.next(below: UInt64(commands.count)))].isAbandoned = true
        return .nothing
    }

    private func repeatAcknowledged(_ session: ClientSession) -> Step {
        guard session.finishedThrough > 0 else { return .nothing }
        return .propose(
            SessionStamp(
                session: session.id, sequence: session.finishedThrough, acknowledgedThrough: 0))
    }

    // MARK: Outcomes

    mutating func proposed(_ stamp: SessionStamp, as call: Int) { sequences[call] = stamp }

    /// Records the outcome of a call.
    /// - Returns: A description of the mismatch if the reply differs from an earlier one for the same command.
    mutating func ended(_ call: Int, _ outcome: RecordOutcome?, digest: UInt32) -> String? {
        if operation == call {
            operation = nil
            guard case .session(let id)? = outcome else {
                noteEnd(outcome)
                return nil
            }
            if session?.id != id { begin(id) }
            return nil
        }
        guard let stamp = sequences.removeValue(forKey: call), stamp.session == session?.id
        else { return nil }
        noteEnd(outcome)
        switch outcome {
        case .executed, .repeated: return told(digest, stamp)
        case .refused, .session, nil: return nil
        }
    }

    private mutating func told(_ digest: UInt32, _ stamp: SessionStamp) -> String? {
        guard let place = commands.firstIndex(where: { $0.sequence == stamp.sequence }) else {
            return nil
        }
        guard let first = commands[place].answer else {
            commands[place].answer = digest
            return nil
        }
        return first == digest
            ? nil
            : "command \(stamp.sequence) of session \(stamp.session): \(first), then \(digest)"
    }

    private mutating func noteEnd(_ outcome: RecordOutcome?) {
        switch outcome {
        case .refused(.sessionEnded), .refused(.rejected(.sessionEnded)): hasEnded = true
        case .refused, .executed, .repeated, .session, nil: break
        }
    }

    private mutating func begin(_ id: SessionID) {
        if former == nil || oddities.next(below: 4) == 0 { former = session }
        session = ClientSession(id, window: profile.window)
        commands.removeAll()
        hasEnded = false
    }

    private mutating func forget() {
        session = nil
        commands.removeAll()
    }
}

/// The outcome of a committed command without its output, so that non-generic code can use it.
enum RecordOutcome: Hashable {
    case executed
    case repeated(LogIndex)
    case refused(ProposalError)
    case session(SessionID)
}
