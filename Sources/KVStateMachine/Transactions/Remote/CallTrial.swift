// SPDX-License-Identifier: Apache-2.0

/// Runs the calls that the home has asked about on a participant's locked keys, records the replies, and undoes the
/// writes.
struct CallTrial: StoreWork {
    private let id: TransactionID
    private var participant: TransactionStep.Participant
    private var questions: ArraySlice<(image: Int, calls: KVCommand)>
    private var run: RepeatableRun
    private var progress: TransactionProgress = TransactionProgress(.part)
    private var savepoint: Savepoint?
    private var freeBytes: Int

    /// - Parameter reply: The reply to the step, which lacks the answers.
    /// - Returns: nil if there is nothing to answer.
    init?(_ step: TransactionStep.Prepare, reply: KVReply) {
        guard let round = step.round, !round.questions.isEmpty,
            case .prepared(let participant) = StepOutcome(reply)
        else { return nil }
        let calls: [DatabaseKey: KVCommand] = Dictionary(round.questions.map { ($0.key, $0.calls) })
        { first, _ in first }
        (id, self.participant, run) = (
            step.id, participant,
            RepeatableRun(of: step.id, at: round.time.stepTime(shiftedBy: participant.offset))
        )
        questions = ArraySlice(
            participant.images.enumerated().compactMap { index, image in
                image.outline == nil ? nil : calls[image.key].map { (index, $0) }
            })
        freeBytes = participant.images.reduce(TransactionLimits.shippedBytes) { $0 - $1.byteCount }
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        if savepoint == nil { savepoint = Savepoint(in: store) }
        while let (image, calls) = questions.first {
            guard steps > 0 else { return nil }
            let (slice, run): (Int, RepeatableRun) = (steps, run)
            let replies: KVReply? = run.slice(on: &store) { store in
                calls.withCall(at: run.time) { progress.executePart(of: $0, slice, on: &store) }
            }
            guard let replies else { return nil }
            keep(replies.elements, of: calls.arguments, in: image, store.semantics)
            questions.removeFirst()
            (self.run, progress) = (RepeatableRun(of: id, at: run.time), TransactionProgress(.part))
            steps -= 1 + replies.valueBytes / KVReply.overhead
        }
        guard savepoint?.end(undoing: true, &steps, in: &store) ?? true else { return nil }
        return StepOutcome.prepared(participant).reply
    }

    private mutating func keep(
        _ replies: [KVReply], of calls: [[UInt8]], in image: Int, _ semantics: Semantics
    ) {
        for (call, reply) in zip(calls, replies) {
            let answer: KeyOutline.Answer = KeyOutline.Answer(
                call: call, reply: reply,
                isLimit: semantics.has(.atomicLimits) && reply.limitError(under: semantics) != nil)
            let fits: Bool =
                answer.byteCount <= freeBytes && reply != .error(.replyGone) && !reply.isTooLarge
            participant.images[image].outline?.answers.append(
                fits ? answer : KeyOutline.Answer(call: call, reply: nil))
            guard fits else { return }
            freeBytes -= answer.byteCount
        }
    }
}
