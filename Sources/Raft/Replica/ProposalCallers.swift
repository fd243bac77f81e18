// SPDX-License-Identifier: Apache-2.0

/// Holds the completion handlers of proposed commands, by their sequence numbers in this incarnation's stream.
package struct ProposalCallers<Output: Sendable> {
    package typealias Completion = @Sendable (Outcomes<Output>) -> Void
    package typealias SessionCompletion = @Sendable (Result<SessionID, ProposalError>) -> Void

    /// A proposal's completion handler, boxed so that ``AwaitedBatches`` can store it without knowing `Output`.
    private final class Caller {
        let completion: Completion

        init(_ completion: @escaping Completion) { self.completion = completion }
    }

    private var batches: AwaitedBatches = AwaitedBatches()

    /// Creates a value with no waiting callers.
    package init() {}

    /// True if no caller waits for an outcome.
    @inline(__always)
    package var isEmpty: Bool { batches.isEmpty }

    /// Registers the completion handler of a proposed batch.
    /// Its sequence numbers must follow those of the previous batch.
    package mutating func add(_ sequences: Range<UInt64>, _ completion: @escaping Completion) {
        batches.append(sequences, .commands(Caller(completion)))
    }

    /// Registers the completion handler of a session operation.
    /// Its sequence number must follow those of the previous batch.
    mutating func add(_ sequence: UInt64, _ completion: @escaping SessionCompletion) {
        batches.append(sequence..<sequence + 1, .operation(completion))
    }

    /// Passes the outcomes of an entry's commands to their callers.
    package mutating func finish(_ outputs: [AppliedCommand<Output>], at index: LogIndex) {
        let count: Int = outputs.count
        var position: Int = 0
        while position < count {
            let sequence: UInt64 = outputs[position].sequence
            guard let slot = batches.slot(of: sequence) else {
                // No caller waits for this command any more, but one may wait for the next.
                position += 1
                continue
            }
            let batch: AwaitedBatches.Batch = batches[slot]
            switch batch.caller {
            case .operation(let completion):
                let result = outputs[position].outcome.session
                position += 1
                batches.finish(1, in: slot)
                completion(result)
            case .commands(let caller):
                let run = batch.run(from: sequence)
                // Find the end of the outputs whose sequence numbers are below `run.end`. Sequence numbers increase,
                // nearly always by one, so compute the position as if there were no gaps, and then step back.
                var end = min(count, position + Int(run.end - sequence))
                while end > position + 1, outputs[end - 1].sequence >= run.end { end -= 1 }
                let told = position..<end
                position = end
                guard !run.isGivenUp else { continue }
                batches.finish(told.count, in: slot)
                unsafe unsafeDowncast(caller, to: Caller.self).completion(
                    .applied(outputs[told], first: batch.first, at: index))
            }
        }
    }

    /// Reports an error to the callers of a range of commands.
    package mutating func fail(_ sequences: Range<UInt64>, _ error: ProposalError) {
        var sequence = sequences.lowerBound
        while sequence < sequences.upperBound, let slot = batches.slot(of: sequence) {
            let batch = batches[slot]
            let end = min(sequences.upperBound, batch.first + UInt64(batch.count))
            let failed = sequence..<end
            sequence = end
            batches.giveUp(failed, in: slot)
            switch batch.caller {
            case .operation(let completion): completion(.failure(error))
            case .commands(let caller):
                let ordinal = Int(failed.lowerBound - batch.first)
                unsafe unsafeDowncast(caller, to: Caller.self).completion(
                    .failed(ordinal..<ordinal + failed.count, error))
            }
        }
    }
}

/// The outcomes of some commands of a proposed batch.
///
/// The completion handler converts them to ``ProposalResult``s itself, because it knows the concrete output type.
/// Unspecialized generic code takes ten times as long for each result.
@usableFromInline
package enum Outcomes<Output: Sendable>: Sendable {
    /// The commands were applied in the entry at the index. `first` is the sequence number of the batch's first
    /// command.
    case applied(ArraySlice<AppliedCommand<Output>>, first: UInt64, at: LogIndex)
    /// The commands with these ordinals have failed.
    case failed(Range<Int>, ProposalError)

    @inlinable
    package var results: [ProposalResult<Output>] {
        switch self {
        case .applied(let commands, let first, let index):
            commands.map {
                ProposalResult(
                    ordinal: Int($0.sequence - first), result: $0.outcome.result(at: index))
            }
        case .failed(let ordinals, let error):
            ordinals.map { ProposalResult(ordinal: $0, result: .failure(error)) }
        }
    }
}

extension CommandOutcome {
    /// Returns the result to report to the caller that proposed the command.
    /// - Parameter index: The index of the entry that holds the command.
    @inlinable
    package func result(at index: LogIndex) -> Result<Applied<Output>, ProposalError> {
        switch self {
        case .executed(let output): .success(Applied(output: output, index: index))
        case .repeated(let output, let first): .success(Applied(output: output, index: first))
        case .refused(let error): .failure(error)
        case .session(let id): preconditionFailure("a command opened or closed session \(id)")
        }
    }

    /// The result to report to the caller that opened, renewed or closed a client session.
    package var session: Result<SessionID, ProposalError> {
        switch self {
        case .session(let id): .success(id)
        case .refused(let error): .failure(error)
        case .executed, .repeated: preconditionFailure("an operation gave an output: \(self)")
        }
    }
}
