// SPDX-License-Identifier: Apache-2.0

/// The state of a command that is paused between two slices.
struct BegunCommand {
    private enum Progress {
        case preparing(KVCommand, LongArguments)
        case arguments(KVCommand, KeysProgress)
        case transaction(KVCommand, TransactionProgress)
        case work(any StoreWork)
        /// A placeholder while a slice of the command is running.
        case underWay
    }

    private var progress: Progress
    /// True if the reply may contain text from a script, which must not be reworded.
    let isScripting: Bool
    private var hasLongValues: Bool = false

    init(_ command: KVCommand) {
        hasLongValues = command.mayHaveLongValues
        isScripting = command.mayHaveLongValues && command.isScripting
        progress =
            hasLongValues
            ? .preparing(command, command.withCall(at: 0) { LongArguments(of: $0) })
            : Self.parts(of: command)
    }

    private static func parts(of command: KVCommand) -> Progress {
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

    /// - Returns: The reply if the command has finished, otherwise nil.
    mutating func executePart(_ steps: Int, on store: inout KVStore) -> KVReply? {
        guard let reply = proceed(steps, on: &store) else { return nil }
        if hasLongValues { store.allocator.longValues.endCommand() }
        return reply
    }

    private mutating func proceed(_ steps: Int, on store: inout KVStore) -> KVReply? {
        // Move the progress out of `self`. A second reference would cause a copy on every write.
        var taken = Progress.underWay
        swap(&taken, &progress)
        switch consume taken {
        case .preparing(let command, let arguments):
            let isPrepared: Bool = arguments.proceed(steps, for: store.allocator.longValues)
            progress =
                !isPrepared
                ? .preparing(command, arguments)
                : command.isLong(steps) ? Self.parts(of: command) : .work(WaitingCommand(command))
            return nil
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
