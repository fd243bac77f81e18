// SPDX-License-Identifier: Apache-2.0

/// Takes the next step of a plan. It delays refused steps and failed resizes, so that they do not block the others.
struct StepRunner {
    private struct Refusal {
        let outcome: Progress
        var backoff: Backoff
        let retryAt: Int
    }

    /// By the message of the step.
    private var refusals: [String: Refusal] = [:]
    /// All resizes wait after one has failed, because each may take a whole timeout. No other step needs their outcome.
    private var resizePause: (step: String, outcome: Progress, end: Int)?

    private static let resizePauseMilliseconds: Int = 30_000

    /// Takes at most one step, and replaces each failed step in `differences` with its outcome.
    /// - Returns: The step that was taken.
    mutating func advance(
        _ differences: inout [Progress], _ writer: APIWriter, _ nodes: NodeClient?
    )
        throws(RequestFailure) -> Progress?
    {
        refusals = refusals.filter { message, _ in differences.contains { $0.message == message } }
        let firstResize: Int = firstResizeIndex(in: differences)
        for (index, step) in differences.enumerated() {
            guard let action = step.action else { continue }
            if let refusal = refusals[step.message], Clock.now < refusal.retryAt {
                differences[index] = refusal.outcome
                continue
            }
            if step.reason == .resizingVolume, let resizePause, index < firstResize {
                differences[index] = resizePause.outcome
                continue
            }
            do {
                try perform(action, writer, nodes)
                return step
            } catch {
                let message: String = "\(step.message): \(error)"
                if step.reason == .resizingVolume, error.cause == .temporary {
                    let end: Int = Clock.now + error.retryAfter + Self.resizePauseMilliseconds
                    resizePause = (step.message, .waiting(step.reason, message), end)
                }
                guard error.cause == .refused else {
                    throw RequestFailure(
                        cause: error.cause, description: message, retryAfter: error.retryAfter)
                }
                var backoff: Backoff = refusals[step.message]?.backoff ?? Backoff()
                let retryAt: Int = Clock.now + backoff.next()
                differences[index] = .stalled(.refused, message)
                refusals[step.message] = Refusal(
                    outcome: differences[index], backoff: backoff, retryAt: retryAt)
            }
        }
        return nil
    }

    /// Resizes before this index wait. After a pause, the claims behind the one that failed have their turn first.
    private func firstResizeIndex(in differences: [Progress]) -> Int {
        guard let resizePause else { return 0 }
        guard Clock.now >= resizePause.end else { return differences.count }
        return differences.drop { $0.message != resizePause.step }.dropFirst().firstIndex {
            $0.reason == .resizingVolume && $0.action != nil && refusals[$0.message] == nil
        } ?? 0
    }

    private func perform(_ action: Action, _ writer: APIWriter, _ nodes: NodeClient?)
        throws(RequestFailure)
    {
        switch action {
        case .patch(let kind, let object, let changes):
            try writer.patch(kind, object, with: changes)
        case .delete(let kind, let object): try writer.delete(kind, object)
        case .evict(let pod): try writer.evict(pod)
        case .rebalance(_, let ordinal):
            try perform(.command(["KV.GROUP", "REBALANCE"], to: ordinal), writer, nodes)
        case .command(let words, let ordinal):
            try writer.leadership.write { () throws(RequestFailure) in
                try nodes?.send(words, to: ordinal)
            }
        }
    }
}
