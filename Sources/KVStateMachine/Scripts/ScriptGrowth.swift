// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftLua

/// Bounds what a script, or the scripts of a transaction, add to the memory of the members.
///
/// The step limit alone would allow many gigabytes. Measuring takes time, so it is done only at intervals of steps.
struct ScriptGrowth {
    /// The size of the data at the first measurement.
    private var initialBytes: Int?
    private var nextSteps: Int = Self.interval

    private static var interval: Int { 100_000 }
    /// What a script may add, even if `script-max-memory` is less.
    private static var assuredBytes: Int { 1 << 30 }
    private static var maximumMessages: Int { 1 << 21 }

    func isDue(afterSteps steps: Int) -> Bool { steps >= nextSteps }

    /// - Returns: The error for a write that must not run.
    mutating func refusal(
        of command: CommandID, afterSteps steps: Int, _ limits: LuaLimits,
        in store: borrowing KVStore
    ) -> KVError? {
        let bytes: Int = store.databases.datasetBytes
        let (initial, limit): (Int, Int) = (
            initialBytes ?? bytes, max(Self.assuredBytes, limits.memory)
        )
        initialBytes = initial
        let hasTooManyMessages: Bool = store.publishedCount > Self.maximumMessages
        if hasTooManyMessages, command.spec.flags.contains(.pubsub) {
            return KVError("TOOLARGE a script may publish about \(Self.maximumMessages) messages")
        }
        // `RENAME` adds no data, but each new name has to be kept for a rollback.
        let hasTooManyNames: Bool = store.databases.first.hook.undo.nameBytes > limits.memory
        if hasTooManyNames { return .scriptMemory(for: "undoing the script", limits) }
        if bytes - initial > limit {
            guard command.addsData(under: store.semantics) else { return nil }
            return KVError(
                "TOOLARGE the script has added more than \(limit) bytes of data; write less in one script, or raise script-max-memory"
            )
        }
        if store.limits.refusesKeys(in: store.databases) {
            return command.addsData(under: store.semantics) ? .outOfMemory : nil
        }
        if !hasTooManyMessages { nextSteps = steps + Self.interval }
        return nil
    }
}
