// SPDX-License-Identifier: Apache-2.0

package import Raft
internal import SwiftRaftLua

/// The limits of scripts. They are part of the replicated state, because all members must stop a script at the same step.
package struct ScriptSettings: Equatable, Sendable {
    /// `script-max-steps`; 0 for the default.
    private(set) var steps: Int = 0
    /// `script-max-memory` in bytes; 0 for the default.
    private(set) var memory: Int = 0
    /// Scripts that were logged before this cluster time get only ``reducedSteps``.
    private var reducedUntil: Int64 = 0

    package static var stepRange: ClosedRange<Int> { 1000...1_000_000_000_000 }
    package static var memoryRange: ClosedRange<Int> { (64 << 10)...(4 << 30) }

    private static var defaultSteps: Int { 2_000_000_000 }
    private static var defaultMemory: Int { 1 << 30 }
    /// The lowest value to which a member's memory limit can reduce the default.
    private static var assuredMemory: Int { 64 << 20 }
    private static var hugeReplyBytes: Int { 256 << 20 }
    private static var reducedSteps: Int { 20_000_000 }
    private static var reducedMilliseconds: Int64 { 500 }

    var stepLimit: Int { steps == 0 ? Self.defaultSteps : steps }

    /// By default, a script fits beside the data of the smallest member.
    func memoryLimit(within limits: DataLimits) -> Int {
        guard memory == 0 else { return memory }
        let smallest: Int = min(
            limits.data > 0 ? limits.data : .max, limits.members.keys.smallest() ?? .max)
        return min(Self.defaultMemory, max(Self.assuredMemory, smallest))
    }

    func limits(at now: Int64, within limits: DataLimits) -> LuaLimits {
        LuaLimits(
            steps: now < reducedUntil ? min(Self.reducedSteps, stepLimit) : stepLimit,
            memory: memoryLimit(within: limits))
    }

    /// Notes that a limit has ended a script.
    ///
    /// A hundred more endless scripts may already be in the log, and each would block the cluster for seconds. So the scripts
    /// that were logged with this one are stopped early.
    /// - Returns: The error for a script that was stopped early.
    mutating func noteOverrun(after taken: Int, of allowed: Int, at now: Int64) -> KVError? {
        if now < reducedUntil, allowed < stepLimit, taken >= allowed { return .scriptDisplaced }
        guard taken >= 10 * Self.reducedSteps else { return nil }
        // The period is shorter than the script's running time, so its client's next script is not affected.
        reducedUntil = now &+ min(Self.reducedMilliseconds, Int64(taken / 1_000_000))
        return nil
    }

    /// Reduces the step limit in the same way after a huge reply, because a hundred such replies would not fit in
    /// memory.
    mutating func noteReply(_ reply: KVReply, afterSteps steps: Int, at now: Int64) {
        guard steps > Self.reducedSteps, reply.valueBytes > Self.hugeReplyBytes else { return }
        reducedUntil = now &+ Self.reducedMilliseconds
    }

    /// - Returns: False if a value is out of range.
    mutating func set(steps: Int, memory: Int) -> Bool {
        guard steps == 0 || Self.stepRange.contains(steps),
            memory == 0 || Self.memoryRange.contains(memory)
        else { return false }
        (self.steps, self.memory) = (steps, memory)
        return true
    }

    /// The command that changes the limits that are not nil.
    package static func command(steps: Int?, memory: Int?) -> KVCommand {
        KVCommand(
            own: "kv.scriptlimits", Array(String(steps ?? -1).utf8),
            Array(String(memory ?? -1).utf8))
    }

    /// A hash of the two settings; 0 for the defaults.
    var settingsDigest: UInt64 {
        UInt64(steps) &* 0xC2B2_AE3D_27D4_EB4F &+ UInt64(memory) &* 0xD6E8_FEB8_6659_FD93
    }

    /// The contribution to the state hash; 0 for a new store.
    var digest: UInt64 {
        settingsDigest &+ UInt64(bitPattern: reducedUntil) &* 0x9FB2_1C65_1E98_DF25
    }

    /// Writes the steps and the memory in 8 bytes each.
    func writeSettings(to writer: inout ByteWriter) {
        writer.write(Int64(steps))
        writer.write(Int64(memory))
    }

    mutating func readSettings(from reader: inout ByteReader) throws(DecodingFailure) {
        let (steps, memory): (Int64, Int64) = (try reader.read(), try reader.read())
        guard set(steps: Int(steps), memory: Int(memory)) else {
            throw DecodingFailure("limits of scripts", at: reader.position - 16)
        }
    }

    /// Writes the settings, and then the end of the reduced step limit in 8 bytes.
    func write(to writer: inout ByteWriter) {
        writeSettings(to: &writer)
        writer.write(reducedUntil)
    }

    mutating func restore(from reader: inout ByteReader) throws(DecodingFailure) {
        try readSettings(from: &reader)
        reducedUntil = try reader.read()
    }
}

enum ScriptSettingCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .storeWrite(
            655, "kv.scriptlimits", 3, [.admin, .noscript], .server, since: "1.0.0",
            "Record the limits of scripts, or -1 to keep one: steps bytes", syntax: "", keys: .none,
            from: .scriptSettings
        ) { store, call throws(KVError) in
            let (steps, memory): (Int, Int) = (Int(try call.integer()), Int(try call.integer()))
            let old: ScriptSettings = store.scripting.settings
            guard
                store.scripting.settings.set(
                    steps: steps < 0 ? old.steps : steps, memory: memory < 0 ? old.memory : memory)
            else { throw .syntax }
            return .ok
        }.ofMembers
    ]
}

extension KVStore {
    /// The limits of scripts under a machine version.
    package func scriptLimits(in version: MachineVersion) -> (steps: Int, memory: Int) {
        guard Semantics(version).has(.scriptSettings) else {
            return (LuaLimits().steps, LuaLimits().memory)
        }
        return (scripting.settings.stepLimit, scripting.settings.memoryLimit(within: limits))
    }
}
