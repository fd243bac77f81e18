// SPDX-License-Identifier: Apache-2.0

/// The rules by which a machine counts steps and formats results.
///
/// Replicas must stop a script at the same instruction and give the same reply. A released revision therefore never
/// changes: a new charge or a new message needs a new revision.
public enum LuaRevision: Sendable, Comparable {
    /// The first rules. Some operations scan or copy any amount of data for a constant number of steps.
    case original
    /// Every operation is charged in proportion to the bytes and elements it touches, and stops when the steps run
    /// out. A NaN has the same bits on every processor.
    case boundedWork
    /// Compiling is charged for its work, and accepts every text that Lua 5.1 accepts. Memory that a failed operation
    /// has taken counts against the script's limit.
    case boundedCompilation
    /// The rules for limits that allow seconds and gigabytes. The machine also reports whether a limit has ended a script.
    case largeScripts

    /// The reply of a script that has exceeded its step limit.
    var stepLimitError: [UInt8] {
        switch self {
        case .original: Array("ERR Script was ended because it has used up its steps".utf8)
        case .boundedWork, .boundedCompilation:
            Array(
                "ERR Script exceeded its step limit and was stopped. Do less work in one script"
                    .utf8)
        case .largeScripts:
            Array(
                "ERR Script exceeded its step limit and was stopped. Do less work in one script, or raise script-max-steps"
                    .utf8)
        }
    }

    /// The number to use wherever its bits leave the machine.
    ///
    /// The sign of `0/0` depends on the processor. Every NaN becomes the one that x86-64 produces.
    func portable(_ number: Double) -> Double {
        self != .original && number.isNaN ? Double(bitPattern: 0xFFF8 << 48) : number
    }

    /// The same number in single precision.
    func portableFloat(_ number: Double) -> Float {
        self != .original && number.isNaN ? Float(bitPattern: 0xFFC0_0000) : Float(number)
    }
}
