// SPDX-License-Identifier: Apache-2.0

/// Decides whether a failed command is retried, and after which delay.
///
/// A read can always be retried. So can a write that carries a session number or a token, because
/// the cluster applies it only once. Any other write is retried only if it was certainly not
/// executed: the connection failed, the command was not sent completely, or the cluster refused it.
///
/// A stamped write whose outcome is unknown is retried until the call's timeout, whatever
/// ``rounds`` says. So is a command that gets `TRYAGAIN` because its slot is moving, or because
/// a transaction across groups has locked its key.
public struct RetryPolicy: Sendable, Equatable {
    /// What to do about a failure.
    public enum Decision: Sendable, Equatable {
        /// Report the failure.
        case giveUp
        /// Wait for the given number of milliseconds, then try the next endpoint.
        case tryNextEndpoint(afterMilliseconds: Int)
    }

    /// A value for ``rounds`` that retries until the call's timeout.
    public static let untilTimeout = 1_000_000

    /// How many times each endpoint is tried; 1 or more.
    public var rounds: Int

    /// The delay before the second round, in milliseconds; it doubles from round to round.
    public var baseDelayMilliseconds: Int

    /// The longest delay, in milliseconds.
    public var maximumDelayMilliseconds: Int

    /// Creates a policy from the values of its properties. ``KVClient`` refuses values that are out of range.
    public init(
        rounds: Int = 3, baseDelayMilliseconds: Int = 50, maximumDelayMilliseconds: Int = 1000
    ) {
        self.rounds = rounds
        self.baseDelayMilliseconds = baseDelayMilliseconds
        self.maximumDelayMilliseconds = maximumDelayMilliseconds
    }

    /// Why a client cannot use this policy; nil if it can.
    var problem: String? {
        guard rounds > 0 else { return "retries.rounds is \(rounds); expected 1 or more" }
        guard baseDelayMilliseconds >= 0, maximumDelayMilliseconds >= 0 else {
            return
                "retries has delays from \(baseDelayMilliseconds) to \(maximumDelayMilliseconds) ms; expected 0 or more"
        }
        return nil
    }

    /// Decides what to do after one failed attempt.
    ///
    /// - Parameters:
    ///   - error: how the attempt failed.
    ///   - effect: what the command does.
    ///   - attempt: the number of the attempt, from 1.
    ///   - endpointCount: how many endpoints there are, 1 or more.
    ///   - random: random bits for the jitter of the delay.
    public func decision(
        after error: ClientError, effect: CommandEffect, attempt: Int, endpointCount: Int,
        random: UInt64
    ) -> Decision {
        let (attempt, endpointCount): (Int, Int) = (max(1, attempt), max(1, endpointCount))
        guard isSafeToRepeat(after: error, effect) else { return .giveUp }
        guard attempt / endpointCount < rounds || isToBeFoundOut(after: error, effect) else {
            return .giveUp
        }
        // Within a round the next endpoint may simply be healthier: no reason to wait.
        guard attempt % endpointCount == 0 else { return .tryNextEndpoint(afterMilliseconds: 0) }
        return .tryNextEndpoint(
            afterMilliseconds: delay(afterRounds: attempt / endpointCount, random: random))
    }

    /// The delay after so many rounds in vain, 1 or more, in milliseconds.
    func delay(afterRounds rounds: Int, random: UInt64) -> Int {
        let doublings = min(rounds - 1, 20)
        let longest: Int = Duration.milliseconds(maximumDelayMilliseconds).milliseconds
        let ceiling = min(longest, min(longest, max(0, baseDelayMilliseconds)) << doublings)
        let half = ceiling / 2
        let jitter = Int(random % UInt64(ceiling - half + 1))
        return half + jitter
    }

    private func isSafeToRepeat(after error: ClientError, _ effect: CommandEffect) -> Bool {
        switch error {
        case .cannotConnect, .notExecuted, .connectionLost, .timeout: true
        case .outcomeUnknown: effect == .read || effect == .stampedWrite
        case .server, .protocolError, .replyGone, .cancelled: false
        }
    }

    private func isToBeFoundOut(after error: ClientError, _ effect: CommandEffect) -> Bool {
        if case .outcomeUnknown = error { effect == .stampedWrite } else { false }
    }
}
