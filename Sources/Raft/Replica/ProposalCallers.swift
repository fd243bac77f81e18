// SPDX-License-Identifier: Apache-2.0

/// Whom to tell what became of commands, by their sequence in this life's stream.
package struct ProposalCallers<Output: Sendable> {
    package typealias Completion = @Sendable (Outcomes<Output>) -> Void
    package typealias SessionCompletion = @Sendable (Result<SessionID, ProposalError>) -> Void

    private enum Caller {
        case commands(Completion)
        case operation(SessionCompletion)
    }

    private struct Batch {
        let first: UInt64
        let count: Int
        var unfinished: Int
        /// Those that failed while others of the batch still waited.
        var givenUp: [Range<UInt64>] = []
        let caller: Caller

        /// Up to where commands are given up, or waited for, as that of a sequence is.
        func run(from sequence: UInt64) -> (end: UInt64, isGivenUp: Bool) {
            var end = first + UInt64(count)
            for part in givenUp {
                if part.contains(sequence) { return (part.upperBound, true) }
                if part.lowerBound > sequence { end = min(end, part.lowerBound) }
            }
            return (end, false)
        }
    }

    /// In order of sequences; finished batches are dropped from the front.
    private var batches = Queue<Batch>()

    /// Nobody waits.
    package init() {}

    /// Whether nobody waits.
    package var isEmpty: Bool { batches.isEmpty }

    /// Notes a batch whose commands follow those of the last one.
    package mutating func add(_ sequences: Range<UInt64>, _ completion: @escaping Completion) {
        batches.append(
            Batch(
                first: sequences.lowerBound, count: sequences.count,
                unfinished: sequences.count, caller: .commands(completion)))
    }

    /// Notes an operation on a session, which follows the last batch.
    mutating func add(_ sequence: UInt64, _ completion: @escaping SessionCompletion) {
        batches.append(
            Batch(first: sequence, count: 1, unfinished: 1, caller: .operation(completion)))
    }

    /// Tells what an entry's commands came to.
    package mutating func finish(_ outputs: [AppliedCommand<Output>], at index: LogIndex) {
        var position = 0
        while position < outputs.count {
            guard let slot = slot(of: outputs[position].sequence) else {
                // Nobody waits for it any more; somebody may wait for the next.
                position += 1
                continue
            }
            let batch = batches[slot]
            switch batch.caller {
            case .operation(let completion):
                let result = outputs[position].outcome.session
                position += 1
                finish(1, slot)
                completion(result)
            case .commands(let completion):
                let sequence = outputs[position].sequence
                let run = batch.run(from: sequence)
                // Sequences rise, and nearly always by one: no others need be looked at.
                var end = min(outputs.count, position + Int(run.end - sequence))
                while outputs[end - 1].sequence >= run.end { end -= 1 }
                let told = position..<end
                position = end
                guard !run.isGivenUp else { continue }
                finish(told.count, slot)
                completion(.applied(outputs[told], first: batch.first, at: index))
            }
        }
    }

    /// Tells that commands have no output.
    package mutating func fail(_ sequences: Range<UInt64>, _ error: ProposalError) {
        var sequence = sequences.lowerBound
        while sequence < sequences.upperBound, let slot = slot(of: sequence) {
            let batch = batches[slot]
            let end = min(sequences.upperBound, batch.first + UInt64(batch.count))
            let failed = sequence..<end
            batches[slot].givenUp.append(failed)
            sequence = end
            finish(failed.count, slot)
            switch batch.caller {
            case .operation(let completion): completion(.failure(error))
            case .commands(let completion):
                let ordinal = Int(failed.lowerBound - batch.first)
                completion(.failed(ordinal..<ordinal + failed.count, error))
            }
        }
    }

    private mutating func finish(_ count: Int, _ slot: Int) {
        batches[slot].unfinished -= count
        while let first = batches.first, first.unfinished == 0 { batches.removeFirst(1) }
    }

    /// The batch that holds a sequence.
    ///
    /// Outcomes come nearly in order, so it is the first one that is looked at, nearly always.
    private func slot(of sequence: UInt64) -> Int? {
        var low = 0
        var high = batches.count
        if high == 0 { return nil }
        if sequence < batches[0].first + UInt64(batches[0].count) {
            return sequence >= batches[0].first && batches[0].unfinished > 0 ? 0 : nil
        }
        while high - low > 1 {
            let middle = (low + high) / 2
            if batches[middle].first <= sequence { low = middle } else { high = middle }
        }
        let batch = batches[low]
        return sequence < batch.first + UInt64(batch.count) && batch.unfinished > 0 ? low : nil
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
