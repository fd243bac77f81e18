// SPDX-License-Identifier: Apache-2.0

/// Follows the commands in a ``Workspace``, and records those that the participants have to repeat.
final class CallRecorder {
    let remote: RemoteCalls = RemoteCalls()
    /// Set from the start of a command to its reply.
    private var completion: RemoteCalls.Completion?
    private var journalBytes: Int = 0

    /// A command that waits for cold values is admitted again, but must be recorded once.
    var isRunning: Bool { completion != nil }

    /// - Parameter copies: The command's keys, each with its index among the arguments.
    func begin(
        _ call: CommandCall, _ copies: [(index: Int, copy: WorkspaceKey)], ignoresReply: Bool,
        in store: inout KVStore
    ) {
        let hasOneKey: Bool = copies.allSatisfy { $0.copy === copies[0].copy }
        if call.command.kind != .read, copies.contains(where: { $0.copy.journal != nil }) {
            let command: KVCommand = KVCommand(call)
            let size: Int = command.byteCount + 16
            if hasOneKey, CallEffect(command) != .unknown,
                journalBytes + size <= TransactionLimits.replayedBytes
            {
                journalBytes += size
                return completion = { reply in
                    if !reply.isError { copies[0].copy.journal?.append(command) }
                    return reply
                }
            }
            for (_, copy) in copies { copy.journal = nil }
        }
        var uses: [RemoteCalls.Use] = []
        for (index, copy) in copies {
            guard let key = copy.remote, !key.isReplaced else { continue }
            if key.isMirrored, copy.key.copiedKind(in: store) == nil {
                // An expiry time in the past has deleted the key.
                (key.isReplaced, copy.events) = (true, [])
            } else {
                uses.append((index, key))
            }
        }
        guard !uses.isEmpty else { return }
        completion = remote.begin(
            call, uses, hasOneKey: hasOneKey, ignoresReply: ignoresReply, in: &store)
    }

    /// - Returns: The reply that the command has with the real values.
    func finish(with reply: KVReply) -> KVReply { completion.take()?(reply) ?? reply }
}
