// SPDX-License-Identifier: Apache-2.0

/// Runs one group's part of a transaction and undoes it, to find out before the decision whether it meets a limit of kvd.
///
/// The real run has the same keys and the same time, and the limits that depend on anything else are lifted for it. So it
/// meets no limit that the trial has not met.
struct TrialRun: StoreWork {
    /// Continues the step, given the error of the limit that was met, and the bytes of data that the part adds.
    typealias Continuation = (KVError?, _ growth: Int, inout KVStore) -> any StoreWork

    /// The longest allowed reply. A longer one counts as meeting a limit.
    var maximumReplyBytes: Int = .max

    private let commands: KVCommand
    private let continuation: Continuation
    private var progress: TransactionProgress = TransactionProgress(.trial)
    private var rest: (any StoreWork)?

    /// - Returns: nil if none of the commands can meet a limit.
    init?(of commands: KVCommand, _ semantics: Semantics, then continuation: @escaping Continuation)
    {
        guard semantics.has(.scriptRollback),
            commands.withCall(at: 0, { TransactionSavepoint.canMeetLimit($0, semantics) })
        else { return nil }
        (self.commands, self.continuation) = (commands, continuation)
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        if rest == nil {
            let slice: Int = max(1, steps)
            let reply: KVReply? = commands.withCall(at: store.now) {
                progress.executePart(of: $0, slice, on: &store)
            }
            guard let reply else { return nil }
            var limit: KVError? = reply.valueBytes > maximumReplyBytes ? .replyTooLarge : nil
            if case .error(let error) = reply { limit = error }
            rest = continuation(
                limit, max(0, progress.finalBytes - store.databases.datasetBytes), &store)
        }
        return rest?.proceed(&steps, on: &store)
    }
}
