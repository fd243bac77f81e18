// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import RaftTransport

/// Checks the results that remote clients received against the committed log.
final class RemoteCallChecker {
    fileprivate struct Stamp: Hashable {
        let session: SessionID
        let sequence: UInt64
    }

    /// What a client was told about a command.
    fileprivate enum Claim {
        case notExecuted
        case unknown
        case executed(at: LogIndex, output: [UInt8]?)
    }

    private struct Execution {
        let index: LogIndex
        let output: [UInt8]
    }

    /// The attempts and the results of one remote client call.
    final class History {
        fileprivate let name: String
        /// For a linearizable query, the lowest log index at which it may read.
        fileprivate let minimumIndex: LogIndex
        /// For each command of the call, every pair of session id and sequence number under which it was sent.
        fileprivate var stamps: [[Stamp]]
        fileprivate var claims: [Claim] = []

        fileprivate init(_ name: String, count: Int, minimumIndex: LogIndex) {
            self.name = name
            self.minimumIndex = minimumIndex
            stamps = Array(repeating: [], count: count)
        }

        /// Records the current session id and sequence number of each command. Call it after each poll of the engine.
        func noteStamps(of call: RemoteCall) {
            for (ordinal, item) in call.items.enumerated() {
                guard let (session, sequence) = item.stamp else { continue }
                let stamp = Stamp(session: session, sequence: sequence)
                if stamps[ordinal].last != stamp { stamps[ordinal].append(stamp) }
            }
        }
    }

    private var executions: [Stamp: [Execution]] = [:]
    private var proposals: [History] = []
    /// The highest log index of any result that a client has received.
    private var observedIndex = LogIndex.zero
    private var staleRead: SimulationFailure?

    func began(_ name: String, _ call: RemoteCall, isLinearizableRead: Bool) -> History {
        let history = History(
            name, count: call.items.count, minimumIndex: isLinearizableRead ? observedIndex : .zero)
        if !call.isQuery { proposals.append(history) }
        return history
    }

    /// Records the results of a call that has ended.
    /// - Returns: Whether the whole call succeeded.
    func ended(_ history: History, _ call: RemoteCall) -> Bool {
        var hasSucceeded = true
        for item in call.items {
            switch item.result {
            case .success(let reply):
                var reader = reply.bytes
                history.claims.append(
                    .executed(at: reply.index, output: try? reader.read(count: reader.remaining)))
                observe(reply.index, in: history)
            case .failure(let error):
                hasSucceeded = false
                switch error.outcome {
                case .notExecuted: history.claims.append(.notExecuted)
                case .unknown: history.claims.append(.unknown)
                case .executed(let index): history.claims.append(.executed(at: index, output: nil))
                }
            case nil: preconditionFailure("\(history.name) has ended without a result")
            }
        }
        return hasSucceeded
    }

    private func observe(_ index: LogIndex, in history: History) {
        observedIndex = max(observedIndex, index)
        guard index < history.minimumIndex, staleRead == nil else { return }
        staleRead = SimulationFailure(
            property: "a remote client's query is linearizable",
            found: "\(history.name) read index \(index)",
            expected:
                "at least index \(history.minimumIndex), which a client had seen before the call")
    }

    func executed(_ stamp: SessionStamp, at index: LogIndex, output: [UInt8]) {
        executions[Stamp(session: stamp.session, sequence: stamp.sequence), default: []]
            .append(Execution(index: index, output: output))
    }

    func verdict() -> SimulationFailure? {
        for history in proposals {
            for (ordinal, stamps) in history.stamps.enumerated() {
                let claim: Claim =
                    ordinal < history.claims.count ? history.claims[ordinal] : .unknown
                let actual: [Execution] = stamps.flatMap { executions[$0] ?? [] }
                if let failure = Self.check(claim, actual, "command \(ordinal) in \(history.name)")
                {
                    return failure
                }
            }
        }
        return staleRead
    }

    private static func check(
        _ claim: Claim, _ actual: [Execution], _ name: @autoclosure () -> String
    )
        -> SimulationFailure?
    {
        func failure(_ property: String, expected: String) -> SimulationFailure {
            let list: [String] = actual.map { "index \($0.index) with output \($0.output)" }
            return SimulationFailure(
                property: property,
                found: name()
                    + (list.isEmpty
                        ? " was not executed"
                        : " was executed at " + list.joined(separator: " and ")),
                expected: expected)
        }
        guard actual.count <= 1 else {
            return failure(
                "a remote client's command takes effect at most once", expected: "one execution")
        }
        let property = "a remote client is told the true outcome of its command"
        switch claim {
        case .unknown: return nil
        case .notExecuted: return actual.isEmpty ? nil : failure(property, expected: "no execution")
        case .executed(let index, let output):
            if let first = actual.first, first.index == index,
                output == nil || output == first.output
            {
                return nil
            }
            return failure(
                property,
                expected: "an execution at index \(index)"
                    + (output.map { " with output \($0)" } ?? ""))
        }
    }
}
