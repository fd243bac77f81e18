// SPDX-License-Identifier: Apache-2.0

internal import KVShipping
internal import KVStateMachine
internal import Raft

extension Request {
    /// Why a standby does not serve the request; nil if it does.
    @inline(never)
    func refusal(onStandby member: MemberState, _ details: RequestDetails?) -> String? {
        let isRead: Bool
        switch body {
        // `SCRIPT EXISTS` has no stale form, so the advice for reads would not help.
        case .read(let command, _): isRead = !command.isScripting
        case .log(let command): isRead = command.readConsistency != nil
        case .other:
            if case .other(.inquiry(let shared)) = details, case .users = shared.inquiry {
                return nil
            }
            let hasStopped: Bool = member.control?.regionRecord?.phase == .superseded
            if hasStopped, case .other(.watchChanges) = details { return ErrorText.standbyRead }
            return needsCurrentState(details) ? ErrorText.standbyWrite : nil
        }
        if needsCurrentState(details) {
            return isRead ? ErrorText.standbyRead : ErrorText.standbyWrite
        }
        return member.control?.regionRecord?.hasData == false ? ErrorText.standbyIsEmpty : nil
    }
}

extension Ticket {
    /// Reports a command that the log has not executed.
    @inline(never)
    func fail(_ error: ProposalError, on member: MemberState) {
        if member.isStandby, error == .rejected(.malformed) {
            refuse(ErrorText.standbyWrite)
        } else {
            send(.failed(error))
        }
    }
}
