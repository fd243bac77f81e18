// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// A request on its way, as ``ClientCore`` sees it.
struct ClientCall: Sendable {
    /// Who waits for the reply.
    enum Purpose: Sendable, Equatable {
        /// A caller.
        case caller
        /// The client itself, for a session to put writes under.
        case openSession
        /// The client itself, so that the session goes on.
        case keepAlive(session: Int64)
        /// The client itself, to know where else it can go.
        case findMembers
        /// The client itself, to know which node leads each slot.
        case findSlots
        /// The client itself, which is about to end.
        case closeSession
    }

    /// What makes a write recognisable.
    enum Stamp: Sendable, Equatable {
        /// The number of a write in a session.
        case sequence(Int64, session: Int64)
        /// A name that no other write has.
        case token([UInt8])
    }

    /// A write without effect that is sent under the call's stamp, in place of a request that the
    /// cluster refuses since it became sharded. Its own reply is null. If an earlier attempt was
    /// executed, the cluster returns that attempt's reply instead.
    struct Probe: Sendable {
        let command: Command
        /// The call's result if no attempt was executed.
        let refusal: CommandResult
    }

    let request: ClientRequest
    let purpose: Purpose
    /// Whether it has to be stamped before it is sent.
    var needsStamp: Bool
    var stamp: Stamp?
    var probe: Probe?
    /// When its caller gives up, and how long after the call that is.
    let deadline: UInt64
    let milliseconds: Int
    /// When a blocking command stops waiting for data; nil for other requests.
    var waitsUntil: UInt64?
    /// The replies to the leading commands in this attempt.
    var replies: [Value] = []
    /// The number of the attempt that is being made or comes next.
    var attempt = 1
    /// The lane it was handed to and has no reply from, and when that was.
    var lane: Int?
    var sentAt: UInt64 = 0
    /// Until when it rests between two attempts.
    var restsUntil: UInt64 = 0
    /// When the first attempt was sent that may take effect; nil if none may.
    var inDoubtSince: UInt64?
    /// Whether an attempt that is in doubt may have reached a sharded cluster.
    var mayHaveRunSharded: Bool = false
    /// How the last attempt failed.
    var lastError: ClientError?
    /// The failure at a member that was reached. See ``reported(_:)``.
    var refusal: ClientError?

    /// Whether an earlier attempt may take effect.
    var isInDoubt: Bool { inDoubtSince != nil }

    /// Whether a ``Probe`` finds the outcome after this refusal.
    ///
    /// During an upgrade, one node can refuse a write that another has run across
    /// groups. A probe would miss its retry record, which is in the slot of the first key.
    func canProbe(after refusal: ErrorReply) -> Bool {
        isInDoubt && probe == nil && refusal.isCausedBySharding
            && !mayHaveRunSharded
    }

    /// The error for the caller. An earlier refusal explains more than a later endpoint that is down or silent.
    func reported(_ last: ClientError) -> ClientError {
        switch (last, refusal) {
        case (.cannotConnect, let refusal?): refusal
        case (.timeout, .notExecuted(let endpoint, let message)?):
            .notExecuted(endpoint: endpoint, message: message)
        case (_, _): last
        }
    }

    /// Why the cluster might not recognize another attempt; nil if it would, or if no attempt is in doubt.
    ///
    /// A busy cluster drops a token after ten seconds, and a member may take three for a command. A
    /// data group drops the records of a session ten minutes after the session's last write to it.
    func obstacleToRetry(at now: UInt64, isSharded: Bool) -> String? {
        guard let inDoubtSince else { return nil }
        if isSharded, request.isFlush { return "a sharded cluster might flush again" }
        switch stamp {
        case .token: return now >= inDoubtSince + 7_000_000_000 ? "its token may have expired" : nil
        case .sequence:
            let isLate = isSharded && now >= inDoubtSince + 540_000_000_000
            return isLate ? "its retry record may have expired" : nil
        case nil: return nil
        }
    }

    /// What sending it again would do.
    var repeatEffect: CommandEffect {
        effect == .write && stamp != nil ? .stampedWrite : effect
    }

    /// What it does without a stamp. The client's own calls are all safe to repeat.
    var effect: CommandEffect { purpose == .caller ? request.effect : .read }

    var name: String { request.name }

    /// The last command as it is sent, with its stamp.
    /// - Parameter finishedThrough: What is acknowledged with it, if it is of the session that the client has.
    func lastCommand(acknowledging finishedThrough: Int64, at now: UInt64) -> Command {
        var arguments = probe?.command ?? request.last
        if probe == nil, case .blocking(let command, _) = request.form, let waitsUntil {
            let left = (waitsUntil - min(waitsUntil, now) + 999_999) / 1_000_000
            arguments = command.arguments(waiting: max(1, Int(left)))
            // A retry must not wait: an earlier attempt may have taken the element already.
            if stamp != nil, !isInDoubt { arguments.insert(Self.block, at: 0) }
        }
        switch stamp {
        case nil: return arguments
        case .sequence(let sequence, let session):
            var words = [Self.once, Self.digits(session), Self.digits(sequence)]
            if finishedThrough > 0 { words += [Self.ack, Self.digits(finishedThrough)] }
            return words + arguments
        case .token(let token):
            var words = [Self.idem, token]
            if milliseconds > Self.halfOfUsualWindow {
                words += [Self.px, Self.digits(Int64(milliseconds + Self.halfOfUsualWindow))]
            }
            return words + arguments
        }
    }

    /// Tokens are remembered for 2 minutes unless asked otherwise, an hour at most. They are for as long as the
    /// caller waits and a minute: copies of the command may be under way when it stops waiting.
    static let halfOfUsualWindow = 60_000
    static let longestTokenMilliseconds = 3_600_000 - halfOfUsualWindow

    private static let once = Array("KV.ONCE".utf8)
    private static let idem = Array("KV.IDEM".utf8)
    private static let ack = Array("ACK".utf8)
    private static let block = Array("BLOCK".utf8)
    private static let px = Array("PX".utf8)

    private static func digits(_ number: Int64) -> [UInt8] { Array(String(number).utf8) }
}
