// SPDX-License-Identifier: Apache-2.0

/// The calls of a gateway that its member has yet to answer, so that the simulator can let them time out early.
///
/// A real timeout needs seconds without a majority, so a run would have only a few. But the library allows one at any time:
/// the command may have been applied, may be applied later, or may be dropped.
final class PendingProposals {
    /// In the order of their submission.
    private var timeouts: [(number: Int, fail: () -> Void)] = []
    private var lastNumber: Int = 0
    /// The submissions that are held back until the timeout; nil unless the member is about to time out.
    private var withheld: [() -> Void]?

    var isWithholding: Bool { withheld != nil }

    /// Submits a call, or holds it back.
    /// - Parameters:
    ///   - fail: Reports an unknown outcome to the caller.
    ///   - submit: Makes the call. It gets a closure that says whether the caller still waits, and takes whether it is the last result.
    func add(
        fail: @escaping () -> Void, submit: @escaping (@escaping (_ isLast: Bool) -> Bool) -> Void
    ) {
        lastNumber += 1
        timeouts.append((lastNumber, fail))
        let isAwaited: (Bool) -> Bool = { [weak self, lastNumber] isLast in
            guard let position = self?.timeouts.firstIndex(where: { $0.number == lastNumber })
            else { return false }
            if isLast { self?.timeouts.remove(at: position) }
            return true
        }
        if withheld == nil { submit(isAwaited) } else { withheld?.append { submit(isAwaited) } }
    }

    /// Holds back the next submissions, as a member without a leader does.
    func withhold() { withheld = withheld ?? [] }

    /// Fails all calls. Call it on the member's event loop.
    /// - Parameter submitsWithheld: False to drop the calls that were held back.
    func timeOut(submitsWithheld: Bool) {
        for submit in withheld.take() ?? [] where submitsWithheld { submit() }
        for timeout in exchange(&timeouts, with: []) { timeout.fail() }
    }
}
