// SPDX-License-Identifier: Apache-2.0

public import Raft

// Support for skipping a command that crashes the members.
extension KVStore {
    /// Returns the command's name. Only the commands of clients may be skipped.
    public static func label(of command: borrowing KVCommand) -> CommandLabel {
        let inner: KVCommand? = command.envelope.map { KVCommand(checked: $0.contents) }
        let outer: KVCommand = copy command
        let name: String = (inner ?? outer).withCall(at: 0) { $0.command.name }
        let isFromClient: Bool =
            !name.hasPrefix("kv.")
            || [
                "kv.setuser", "kv.deluser", "kv.durable", "kv.slotkeys", "kv.transaction",
                "kv.cachescript",
            ].contains(
                name)
        return CommandLabel(name.uppercased(), isSkippable: isFromClient)
    }

    /// Returns an error, which a retry with the same session stamp or token also gets.
    public mutating func skip(_ command: consuming KVCommand, _ context: ApplyContext) -> KVReply? {
        arrive(at: context)
        let reply: KVReply = .error(.skipped)
        guard let sharding else { return reply }
        if let known = sharding.admit(&command, in: context.term, at: now, semantics) {
            return known
        }
        if let step = TransactionStep(command) {
            StepApplier(sharding).skip(step, in: &self)
        }
        sharding.finish(with: reply, in: self)
        return reply
    }

    #if DEBUG
        /// Called before each command, so that tests can make a debug build crash. Set it before any store runs.
        nonisolated(unsafe) package static var beforeCommand: ((KVCommand) -> Void)?
    #endif
}

extension KVError {
    /// The reply to a skipped command. It is part of the replicated state, so it must not be reworded.
    package static var skipped: KVError {
        KVError("ERR the command crashed the server and was skipped; not executed")
    }
}
