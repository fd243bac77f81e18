// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Owns the progress of a read of very many keys or elements. It runs in slices, between which the store does not change.
final class LongRead {
    /// The current phase of a long read, with the data that the phase needs.
    enum Stage {
        /// Looking up the keys of a command, whose arguments are in their log format.
        case keys(CommandID, [UInt8])
        /// Computing the answer.
        case computing(LongAnswer)
        /// Encoding an answer that is known.
        case writing(AnswerWriting)
    }

    let ticket: Ticket
    private var stage: Stage
    /// The length of a slice.
    private var steps: Int = LongRead.keysPerSlice

    // For `keys`: the position of the next key, and the result so far, which is a sum or a list.
    private var position = 0
    private var sum: Int64 = 0
    private var count: Int?
    private var valueBytes = 0
    private var elements: [UInt8] = []

    static var keysPerSlice: Int { 1024 }
    /// The values of a read with longer arguments are loaded slice by slice.
    static var preloadedArgumentBytes: Int { 256 << 10 }

    init(_ stage: Stage, _ ticket: Ticket) {
        self.stage = stage
        self.ticket = ticket
    }

    /// True if its lookups are keyspace hits and misses. Those of other stages were counted when the read began.
    var countsLookups: Bool { if case .keys = stage { true } else { false } }

    /// Whether the next slice can run without waiting for the disk.
    func isLoaded(in store: borrowing KVStore) -> Bool {
        guard store.isTiered, !store.hasFailed else { return true }
        steps = min(steps, store.maximumReadSteps)
        switch stage {
        case .keys(let command, let arguments):
            return unsafe arguments.withUnsafeBytes {
                unsafe store.preparePart(command, $0, from: position, steps: steps)
            }
        case .computing(let rest): return rest.isReady(for: steps, in: store)
        case .writing(let writing): return writing.isReady(in: store)
        }
    }

    /// Does one slice.
    /// - Parameter mayHold: Whether there is memory for a reply of the given size in bytes.
    /// - Returns: The encoded reply or the error; nil if there is more to do.
    func proceed(in store: borrowing KVStore, at time: Int64, mayHold: (Int) -> Bool)
        -> Result<[UInt8], KVError>?
    {
        let writer = ReplyWriter(version: ticket.version)
        switch stage {
        case .keys(let command, let arguments):
            if let error = lookUp(command, arguments, writer, in: store, at: time) {
                return .failure(error)
            }
            guard position == arguments.count else { return nil }
            var reply: [UInt8] = []
            if let count {
                writer.beginArray(count, to: &reply)
            } else {
                writer.integer(sum, to: &reply)
            }
            return .success(reply + elements)
        case .computing(let rest):
            var steps: Int = steps
            guard let answer = rest.proceed(&steps, in: store) else { return nil }
            if case .reply(.error(let error)) = answer { return .failure(error) }
            if store.isTooLong(answer) { return .failure(.replyTooLarge) }
            guard mayHold(answer.byteCount) else { return .failure(.noRoomForAnswer) }
            stage = .writing(AnswerWriting(answer, writer))
            return nil
        case .writing(let writing): return writing.proceed() ? .success(writing.bytes) : nil
        }
    }

    private func lookUp(
        _ command: CommandID, _ arguments: [UInt8], _ writer: ReplyWriter,
        in store: borrowing KVStore, at time: Int64
    ) -> KVError? {
        let answer = unsafe arguments.withUnsafeBytes { arguments in
            unsafe store.answerPart(
                command, arguments, from: &position, steps: steps, at: time)
        }
        switch answer {
        case .array(let answers):
            count = (count ?? 0) + answers.count
            for answer in answers {
                if case .value(let value) = answer { valueBytes += value.count }
                writer.append(answer, to: &elements)
            }
            return valueBytes > KVStore.maximumReplyBytes ? .replyTooLarge : nil
        case .reply(.integer(let number)):
            sum += number
            return nil
        case .reply(.error(let error)): return error
        case .reply, .value, .elements, .streams, .later:
            preconditionFailure("'\(command.name)' answers for one key")
        }
    }
}
