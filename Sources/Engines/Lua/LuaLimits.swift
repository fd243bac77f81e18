// SPDX-License-Identifier: Apache-2.0

/// What a script may use before it is ended.
public struct LuaLimits: Sendable, Equatable {
    /// Instructions, and as many for what library functions do in their place.
    public var steps: Int
    /// Bytes that stay in use; garbage included there may be three times as many for a moment.
    public var memory: Int

    /// Creates limits, both 1 or more.
    public init(steps: Int = 100_000_000, memory: Int = 64 << 20) {
        precondition(steps > 0 && memory > 0, "limits of \(steps) steps, \(memory) bytes")
        self.steps = steps
        self.memory = memory
    }
}
