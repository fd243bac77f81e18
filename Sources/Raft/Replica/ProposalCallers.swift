// SPDX-License-Identifier: Apache-2.0

/// Whom to tell what became of commands, by their sequence in this life's stream.
package struct ProposalCallers<Output: Sendable> {
    package typealias Completion = @Sendable (Outcomes<Output>) -> Void
    package typealias SessionCompletion = @Sendable (Result<SessionID, ProposalError>) -> Void

    /// A completion, boxed so that the bookkeeping need not be generic.
    private final class Caller {
        let completion: Completion

        init(_ completion: @escaping Completion) { self.completion = completion }
    }

    private var batches: AwaitedBatches = AwaitedBatches()

    /// Nobody waits.
    package init() {}

    /// Whether nobody waits.
    @inline(__always)
    package var isEmpty: Bool { batches.isEmpty }

    /// Notes a batch whose commands follow those of the last one.
    package mutating func add(_ sequences: Range<UInt64>, _ completion: @escaping Completion) {
        batches.append(sequences, .commands(Caller(completion)))
    }

    /// Notes an operation on a session, which follows the last batch.
    mutating func add(_ sequence: UInt64, _ completion: @escaping SessionCompletion) {
        batches.append(sequence..<sequence + 1, .operation(completion))
    }

    /// Tells what an entry's commands came to.
    package mutating func finish(_ outputs: [AppliedCommand<Output>], at index: LogIndex) {
        let count: Int = outputs.count
        var position: Int = 0
        while position < count {
            let sequence: UInt64 = outputs[position].sequence
            guard let slot = batches.slot(of: sequence) else {
                // Nobody waits for it any more; somebody may wait for the next.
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
                // Sequences rise, and nearly always by one: no others need be looked at.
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

    /// Tells that commands have no output.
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

/// What became of some commands of a batch.
///
/// The caller makes the results, as it knows the type of the outputs: code that does not takes ten times as long for each.
@usableFromInline
package enum Outcomes<Output: Sendable>: Sendable {
    /// They were in an entry; the batch begins with the sequence `first`.
    case applied(ArraySlice<AppliedCommand<Output>>, first: UInt64, at: LogIndex)
    /// Those of these ordinals have no output.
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
    /// What whoever proposed a command is told.
    /// - Parameter index: Where it stands in the log.
    @inlinable
    package func result(at index: LogIndex) -> Result<Applied<Output>, ProposalError> {
        switch self {
        case .executed(let output): .success(Applied(output: output, index: index))
        case .repeated(let output, let first): .success(Applied(output: output, index: first))
        case .refused(let error): .failure(error)
        case .session(let id): preconditionFailure("a command opened or closed session \(id)")
        }
    }

    /// What whoever asked for an operation on a session is told.
    package var session: Result<SessionID, ProposalError> {
        switch self {
        case .session(let id): .success(id)
        case .refused(let error): .failure(error)
        case .executed, .repeated: preconditionFailure("an operation gave an output: \(self)")
        }
    }
}
