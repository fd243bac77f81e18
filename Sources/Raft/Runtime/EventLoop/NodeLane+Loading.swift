// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

// Loads and discards the state machine.
extension NodeLane where Machine: ~Copyable {
    /// Frees the state machine before another one is loaded.
    func discardState() {
        applying.removeAll()
        while let reader = readers.dequeue() { reader.failure(.unavailable) }
        capturePace.reset()
        if let blocking {
            lifecycle.discard(at: blocking.summary.index)
            blocking.abandon(because: .unavailable)
            let isWrong: Bool = member.takeIsStateWrong()
            blocking.thread.perform { blocking.thread.discard(isWrong: isWrong) }
            return
        }
        if lifecycle.isLoaded { lifecycle.discard(at: applier.index) }
        containment.recorder?.move(to: nil)
        slot.clear()
        // Return the freed memory to the system. The log thread builds the next state machine, and
        // the allocator would not give it this thread's free memory.
        ProcessMemory.giveBack()
    }

    /// Installs the restored state machine or creates a new one, at startup or after
    /// ``discardState()``.
    func begin(_ origin: Origin, _ state: (any RestoredState)?) {
        lifecycle.beginLoading()
        if let blocking { return blocking.begin(at: origin, isRestored: state != nil, for: self) }
        if let state = state as? Restored<Machine> {
            slot.fill(state.take())
        } else {
            slot.clear()
            slot.fill(Applier(slot.environment, values: disk.valueDirectory))
            do throws(RaftError) { try applier.begin(at: origin) } catch {
                return member.fail(error)
            }
        }
        lifecycle.finishLoading(
            at: applier.index, hasValueFiles: applier.hasValueFiles, isOnDisk: applier.disk != nil)
        applier.holder.hasTime = timer?.hasTime
        applier.cursor = containment.recorder?.cursor
        containment.recorder?.reached(applier.index)
        restartHistory()
        if let notify = observers.notify { look(notify) }
    }

    /// Restarts the command history at the next entry that begins, if recording is on and a state machine is loaded.
    func restartHistory() {
        guard !isBlocking, lifecycle.isLoaded else { return }
        let index: LogIndex = applier.isHalfway ? applier.index.next : applier.index
        guard let reason = lifecycle.historyGap(through: index) else { return }
        applier.recordsCommands = true
        history.restart(after: index, because: reason)
    }

    /// Calls a watcher with the current state.
    func look(_ body: RaftNode<Machine>.ReadBody) {
        body(applier.machine, ReadContext(appliedIndex: applier.index, now: applier.now))
    }

    func rest(on state: StoredState) {
        guard let thread = blocking?.thread else { return applier.rest(on: state) }
        thread.perform { thread.rest(on: state) }
    }
}
