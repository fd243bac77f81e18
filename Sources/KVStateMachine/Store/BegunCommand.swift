// SPDX-License-Identifier: Apache-2.0

/// A command on its way from one part to the next.
struct BegunCommand {
    private enum Progress {
        case arguments(KVCommand, KeysProgress)
        case transaction(KVCommand, TransactionProgress)
        case work(any StoreWork)
        /// A part of it is being carried out.
        case underWay
    }

    private var progress: Progress
    /// Whether its reply may be the text of a script.
    let isScripting: Bool

    init(_ command: consuming KVCommand) {
        isScripting = false
        progress =
            command.isTransaction
            ? .transaction(command, TransactionProgress()) : .arguments(command, KeysProgress())
    }

    init(_ work: any StoreWork, isScripting: Bool) {
        progress = .work(work)
        self.isScripting = isScripting
    }

    /// True if the command has done nothing but wait for its values.
    var isWaitingToStart: Bool {
        guard case .work(let work as WaitingCommand) = progress else { return false }
        return !work.hasStarted
    }

    /// - Returns: The answer, when all is done.
    mutating func executePart(_ steps: Int, on store: inout KVStore) -> KVReply? {
        // Taken out of here: what is in two places is copied with every change.
        var taken = Progress.underWay
        swap(&taken, &progress)
        switch consume taken {
        case .arguments(let command, var keys):
            let reply = command.withCall(at: store.now) {
                keys.executePart(of: $0, steps, on: &store)
            }
            progress = .arguments(command, keys)
            return reply
        case .transaction(let command, var transaction):
            let reply = command.withCall(at: store.now) {
                transaction.executePart(of: $0, steps, on: &store)
            }
            progress = .transaction(command, transaction)
            return reply
        case .work(var work):
            var left = isScripting ? steps : store.sliceLength(atMost: steps)
            let reply = store.isReady(for: work, left) ? work.proceed(&left, on: &store) : nil
            progress = .work(work)
            return reply
        case .underWay: preconditionFailure("a command in the middle of itself")
        }
    }
}
