// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Owns the chunks of one move on their way to the target, and decides when the copy is close enough to freeze.
final class SlotCopy {
    /// What the source has to do next.
    enum Need {
        /// Wait until a chunk is acknowledged, or at most until this time in milliseconds.
        case wait(until: UInt64)
        case freeze, release, abort
    }

    let id: UInt32
    private(set) var sentBytes: Int = 0
    private let slots: SlotRange
    private let target: (group: GroupNumber, node: MemberID)
    private let limits: MoveLimits
    private let calls: GroupCalls
    private let onProgress: () -> Void
    private var export: SlotExport?
    private var passCount: Int = 1
    private var previousPassBytes: Int = .max
    private var isFinal: Bool = false
    private var isVerifying: Bool = false
    private var hasFailed: Bool = false
    private var sentChunks: Int = 0
    private var unansweredCount: Int = 0
    /// When the target last answered, in milliseconds; nil if it has since the last ``advance(in:isFrozen:at:)``.
    private var lastProgress: UInt64?

    /// The later passes over a database have to outrun its writers.
    private var chunksPerIteration: Int {
        slots.database != 0 && (passCount > 1 || isFinal) ? 8 : 1
    }
    private var window: Int { 4 * chunksPerIteration }
    /// The number of passes is limited, because under steady writes they never get short enough.
    private var maximumPasses: Int { slots.database == 0 ? 4 : 16 }
    private static var keysPerChunk: Int { 4096 }
    /// How long frozen slots wait for a target that does not answer.
    private static var frozenTimeout: UInt64 { 1000 }

    init(
        _ move: ClusterMap.Move, _ slots: SlotRange, on node: MemberID, _ limits: MoveLimits,
        _ calls: GroupCalls, onProgress: @escaping () -> Void
    ) {
        id = move.id
        self.slots = slots
        target = (move.target, node)
        self.limits = limits
        self.calls = calls
        self.onProgress = onProgress
    }

    /// Sends the chunks of one iteration.
    func advance(in store: borrowing KVStore, isFrozen: Bool, at now: UInt64) -> Need {
        assert(isFrozen || !isFinal, "the slots stay frozen during the final pass")
        let export: SlotExport = export ?? SlotExport(slots, from: store)
        self.export = export
        if isFrozen, !isFinal {
            // Only a delayed `freeze` of an earlier move with this id arrives within a pass. The final pass would not
            // know the keys that this pass has yet to visit, and could miss their deletion.
            guard export.isPassComplete else { return .abort }
            isFinal = true
            export.beginPass(isFinal: true)
        }
        if unansweredCount == 0 || lastProgress == nil { lastProgress = now }
        let deadline: UInt64 = isFrozen ? (lastProgress ?? now) + Self.frozenTimeout : .max
        guard !hasFailed, now < deadline else { return .abort }
        guard unansweredCount < window else { return .wait(until: deadline) }
        if !export.isPassComplete {
            for _ in 0..<min(chunksPerIteration, window - unansweredCount)
            where !export.isPassComplete {
                let chunk: [UInt8] = export.nextChunk(
                    from: store, byteCount: limits.chunkBytes, keyCount: Self.keysPerChunk)
                guard !store.hasFailed, !export.hasFailed else { return .abort }
                // The first chunk opens the move in the target.
                guard !chunk.isEmpty || sentChunks == 0 else { break }
                assert(!isVerifying, "no chunk follows verify")
                send(.copy(id: id, chunk: sentChunks), chunk)
                sentChunks += 1
            }
            return .wait(until: now)
        }
        if isFinal, !isVerifying {
            isVerifying = true
            send(.verify(id: id, chunks: sentChunks, digest: export.digest))
        }
        guard unansweredCount == 0 else { return .wait(until: deadline) }
        assert(isVerifying == isFinal, "slots are released only after the target has verified them")
        guard !isFinal else { return .release }
        // If the writers are faster than the copy, each further pass would only lengthen the pause.
        let isFallingBehind: Bool =
            slots.database != 0 && passCount > 2 && export.passBytes >= previousPassBytes
        guard export.passBytes > limits.chunkBytes, passCount < maximumPasses, !isFallingBehind
        else { return .freeze }
        (passCount, previousPassBytes) = (passCount + 1, export.passBytes)
        export.beginPass(isFinal: false)
        return .wait(until: now)
    }

    private func send(_ step: MoveStep, _ chunk: [UInt8] = []) {
        sentBytes += chunk.count
        unansweredCount += 1
        assert(unansweredCount <= window, "the steps in flight fit into the window")
        calls.call(target.group, on: target.node, KVCommand(step, chunk)) { [weak self] reply in
            guard let self else { return }
            unansweredCount -= 1
            lastProgress = nil
            if reply == nil { cover(.moveCopyInDoubt) }
            if reply != .ok { hasFailed = true }
            onProgress()
        }
    }
}
