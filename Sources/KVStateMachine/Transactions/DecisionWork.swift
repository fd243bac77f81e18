// SPDX-License-Identifier: Apache-2.0

import Raft

/// Runs the home's commands in slices, and then records the decision.
struct DecisionWork: StoreWork {
    private let step: TransactionStep.Decide
    private let state: ShardState
    private let marker: TransactionMarker
    /// nil if the commands use only the home's declared keys. They then run directly, and can no longer be refused.
    private let workspace: Workspace?
    private let messageCount: Int
    /// nil without a ``CallRound``.
    private let repeatable: RepeatableRun?
    private var commits: [TransactionStep.Commit]
    private var imports: ArraySlice<(participant: Int, image: KeyImage)>
    private var progress: TransactionProgress
    private var reply: KVReply?
    private var releasedCount: Int = 0

    init(_ step: TransactionStep.Decide, _ state: ShardState, in store: inout KVStore) {
        (self.step, self.state) = (step, state)
        let marker: TransactionMarker = TransactionMarker(
            id: step.id, groups: [state.slots.group] + step.participants.map(\.group),
            starts: [store.logIndex.rawValue] + step.participants.map(\.preparedAt))
        self.marker = marker
        let offset: Int64 = store.clock.setting.offset
        let start: Int64? = step.round.flatMap {
            $0.number > 0 ? $0.time.stepTime(shiftedBy: offset) : nil
        }
        let time: Int64 = min(start ?? .max, store.now)
        repeatable = step.round == nil ? nil : RepeatableRun(of: step.id, at: time)
        if let round = step.round { repeatable?.readings = round.readings }
        // A script may have read the time in any group that has one of the keys.
        for participant in step.participants { store.raiseScriptTime(to: participant.scriptTime) }
        commits = step.participants.map {
            TransactionStep.Commit(
                marker: marker, slot: $0.slot, time: time.stepTime(shiftedBy: $0.offset - offset),
                hasRounds: step.round != nil)
        }
        imports =
            step.participants.enumerated().flatMap { index, its in its.images.map { (index, $0) } }[
                ...]
        messageCount = store.publishedCount
        let hasScripts: Bool = step.part.commands.hasScriptItems
        workspace =
            hasScripts || !imports.isEmpty
            ? Workspace(state, for: step, in: &store) : nil
        progress = TransactionProgress(workspace == nil ? .decided : .part)
        (state.workspace, state.scriptSlots) = (
            workspace, hasScripts ? Set(CommandKeys(of: step.part.commands).slots) : nil
        )
        for key in step.part.keys where key.isWhole { workspace?.loadAll(key, from: &store) }
        if workspace == nil { marker.note(.transactionBegan, in: store.news) }
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        while workspace?.failure == nil, let (participant, image) = imports.first {
            guard steps > 0 else { return nil }
            imports.removeFirst()
            steps -= 1 + image.byteCount / 64
            workspace?.load(image, of: participant, into: &store)
        }
        guard let reply = reply ?? run(max(1, steps), on: &store) else { return nil }
        guard workspace?.settle(&steps, in: &store) ?? true else { return nil }
        while let workspace, releasedCount < workspace.keyCount {
            guard steps > 0 else { return nil }
            workspace.release(releasedCount, in: &store)
            (steps, releasedCount) = (steps - 1, releasedCount + 1)
        }
        assert(state.workspace == nil, "later commands do not run on this transaction's copies")
        store.databases.duplicateBytes = 0
        if let failure = workspace?.failure {
            store.news.messages.withdraw(after: messageCount, of: store.publisher)
            return StepApplier(state).end(step, with: failure, in: store)
        }
        assert(imports.isEmpty, "a transaction commits only if all shipped values were loaded")
        marker.note(.transactionEnded, in: store.news)
        return StepApplier(state).decide(step, commits, reply: reply, in: store)
    }

    private mutating func run(_ steps: Int, on store: inout KVStore) -> KVReply? {
        let commands: KVCommand = step.part.commands
        func slice(_ store: inout KVStore) -> KVReply? {
            commands.withCall(at: store.now) { progress.executePart(of: $0, steps, on: &store) }
        }
        reply = if let repeatable { repeatable.slice(on: &store, slice) } else { slice(&store) }
        guard reply != nil, let workspace else { return reply }
        (state.workspace, state.scriptSlots) = (nil, nil)
        let time: Int64 = repeatable?.time ?? store.now
        workspace.endRound(
            step.round?.number ?? 0, at: time.stepTime(shiftedBy: -store.clock.setting.offset),
            repeatable?.readings ?? RoundReadings())
        workspace.export(to: &commits, from: &store)
        for index in commits.indices { commits[index].scriptTime = store.latestScriptTime }
        if workspace.failure == nil { marker.note(.transactionBegan, in: store.news) }
        return reply
    }
}
