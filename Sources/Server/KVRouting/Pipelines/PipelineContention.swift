// SPDX-License-Identifier: Apache-2.0

internal import KVGateway

/// Owns the list of a front end's pipelines that have met a lock, and decides which are faster without locks.
///
/// Pipelines with a common key take their locks one after the other. Commands without locks share rounds and log entries.
struct PipelineContention {
    /// Lets pipelines of at most `count` commands skip locking, and run command by command, until a time in
    /// milliseconds.
    struct Bypass {
        var count: Int = 0
        var until: UInt64 = 0

        func covers(_ commandCount: Int, at now: UInt64) -> Bool {
            now < until && commandCount <= count
        }
    }

    /// The indexes of the connections whose pipelines have met a lock. The set is never iterated.
    private var waiting: Set<UInt32> = []
    private var bypass: Bypass = Bypass()

    /// The estimated round trips of delay that each waiting pipeline adds, allowing for those of other front ends.
    private static var roundsPerPipeline: Int { 8 }
    private static var leastWaiting: Int { 3 }
    private static var milliseconds: UInt64 { 2000 }

    mutating func noteConflict(of connection: ConnectionID, at now: UInt64) -> Bypass {
        waiting.insert(connection.index)
        if now >= bypass.until { bypass = Bypass() }
        if waiting.count >= Self.leastWaiting {
            bypass.count = max(bypass.count, Self.roundsPerPipeline * waiting.count)
            bypass.until = now + Self.milliseconds
        }
        return Bypass(count: bypass.count, until: now + Self.milliseconds)
    }

    mutating func noteEnd(of connection: ConnectionID) { waiting.remove(connection.index) }
}
