// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftSimulation

/// A client that retries a write of unknown outcome on other members, if the write has an idempotency token.
class RetryingUser<Purpose>: ConnectedUser<Purpose> {
    /// True if an attempt of the current call may have taken effect.
    private(set) var isInDoubt: Bool = false
    /// The `KV.IDEM` arguments that precede the write; empty if the call has no token.
    private(set) var tokenPrefix: [String] = []
    private var began: MonotonicTime = .zero
    private var isPausing: Bool = false

    /// True if a write has been sent, and its reply has not arrived.
    var isWriting: Bool { false }

    /// Records that the current call is abandoned, and may still take effect at any time.
    func recordUnknownOutcome() {}

    final func startCall(token: String?, _ turn: inout UserTurn) {
        tokenPrefix = token.map { ["KV.IDEM", $0, "PX", "3600000"] } ?? []
        (began, isInDoubt) = (turn.now, false)
        attemptCall(&turn)
    }

    override final func wake(_ turn: inout UserTurn) {
        guard isCalling, isPausing else { return super.wake(&turn) }
        isPausing = false
        attemptCall(&turn)
    }

    override final func fail(_ turn: inout UserTurn) {
        guard isCalling else { return forgetConnection() }
        retry(mayHaveTakenEffect: isWriting, &turn)
    }

    /// Turns to another member, with the same call if its outcome can still be known.
    final func retry(mayHaveTakenEffect: Bool, _ turn: inout UserTurn) {
        if mayHaveTakenEffect { isInDoubt = true }
        leaveMember(&turn)
        // After five seconds, members may have forgotten the token.
        isPausing = isInDoubt && !tokenPrefix.isEmpty && turn.now - began < .seconds(5)
        if isPausing { return turn.wake(after: .milliseconds(100)) }
        if isInDoubt { recordUnknownOutcome() }
        endCall(isAcknowledged: false, &turn)
    }
}
