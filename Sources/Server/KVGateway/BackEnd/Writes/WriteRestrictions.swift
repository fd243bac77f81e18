// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// Holds back writes while the disks are full or cluster time is in doubt. It owns nothing.
struct WriteRestrictions {
    let member: MemberState
    let inFlight: InFlightLimit

    /// How far commands may overshoot the budget of the log, because they are admitted before they count against it.
    private static var inFlightBytes: Int { 128 << 10 }

    /// - Returns: nil if the command may be proposed.
    @inline(never)
    func check(_ command: LogCommand, _ bytes: UnsafeRawBufferPointer, _ ticket: Ticket) -> Step? {
        // A read that would go through the log can wait for the writes before it instead.
        if command.readConsistency != nil {
            return member.refusesGrowth && ticket.client.writes.count > 0 ? .wait : nil
        }
        let arguments: UnsafeRawBufferPointer = unsafe UnsafeRawBufferPointer(
            rebasing: bytes[LogCommand.headerBytes...])
        let survey: WriteSurvey = member.node.inspect {
            unsafe WriteSurvey(command.id, arguments, in: $0)
        }
        guard survey.isOptional else { return nil }
        // Most doubts end within seconds: time is corrected, or a majority confirms it.
        if member.awaitsCorrection, dependsOnCorrection(command, survey) {
            inFlight.awaitRelease(ticket.client)
            return .wait
        }
        if let text = refusal(of: survey, byteCount: bytes.count) {
            let error: [UInt8] = Array(text.utf8)
            ticket.refuse(
                command.id.kind == .transaction
                    ? ErrorText.transactionDiscarded(because: error) : error)
            return .done
        }
        guard member.refusesGrowth, !survey.deletesKey, inFlight.bytes > Self.inFlightBytes else {
            return nil
        }
        inFlight.awaitRelease(ticket.client)
        return .wait
    }

    private func dependsOnCorrection(_ command: LogCommand, _ survey: WriteSurvey) -> Bool {
        guard !member.awaitsAlignment else {
            return command.id.spec.number == TransactionStep.number || survey.hasScripts
                || !survey.expiryTimes.isEmpty
        }
        // If the time is behind, a script can only make a key last too long. One stepped clock should not stall scripts for that.
        return member.doubtsTime && survey.hasScripts
            || survey.expiryTimes.contains { $0 > min(member.wallTime, member.clientTime) }
    }

    private func refusal(of survey: WriteSurvey, byteCount: Int) -> String? {
        if member.doubtsTime, wouldExpireEarly(survey) {
            return
                "TRYAGAIN cluster time is ahead of this member's clock, so the write could expire at once: see kvcli clock status; not executed"
        }
        guard member.refusesGrowth, !survey.deletesKey else { return nil }
        let fits: Bool =
            switch member.node.logSpace {
            case .sufficient: survey.removes || byteCount <= 4 * Self.inFlightBytes
            case .low: survey.removes
            case .critical: false
            }
        return fits ? nil : ErrorText.diskFull
    }

    private func wouldExpireEarly(_ survey: WriteSurvey) -> Bool {
        // If a majority agrees on the time, the doubt ends within seconds. A script's expiry times are unknown.
        let isBrief: Bool =
            member.majorityOffset != nil
            && member.view.supports(StoreFeature.release4Commands.version)
        if isBrief, survey.hasScripts { return true }
        // Otherwise, a key is accepted if it keeps at least nine tenths of its lifetime.
        let skew: Int64 = member.clientTime - member.wallTime
        return survey.expiryTimes.contains {
            $0 > member.wallTime && (isBrief || ($0 - member.wallTime) / 10 < skew)
        }
    }
}
