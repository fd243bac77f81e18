// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft
import SwiftRaftPlatform

/// Runs a ``MemoryGovernor`` on a thread of its own, so that it also acts while a snapshot is restored.
final class MemoryWatch: TurnTaker, @unchecked Sendable {
    let memory: ResidentMemory
    private let loop: EventLoop
    /// Confined to the loop.
    private var governor: MemoryGovernor

    /// Configures malloc and starts the thread. Call it before any other thread allocates.
    init(_ options: ResidentMemoryOptions) throws(SystemError) {
        let limit: Int = options.limit
        loop = try EventLoop(name: "kvd-memory")
        ProcessMemory.limitIdleMemory(to: options.idleBytes, arenas: max(2, min(64, limit >> 27)))
        // Memory can grow by several MiB between two measurements.
        governor = MemoryGovernor(
            limit: limit - max(8 << 20, limit / 20), baseBytes: ProcessMemory.residentBytes)
        memory = ResidentMemory(
            limit: limit,
            budget: MemoryBudget(bytes: governor.budget, cacheBytes: options.cacheBytes ?? .max))
        loop.add(self, phase: .collect)
        loop.start()
    }

    func turn(now: UInt64) -> Turn {
        let usage: ValueUsage = memory.budget.statistics.usage
        let needsTrim: Bool = governor.step(
            residentBytes: ProcessMemory.residentBytes,
            storeBytes: usage.fixedBytes + usage.cachedBytes)
        memory.budget.bytes = governor.budget
        if needsTrim { ProcessMemory.giveBack() }
        return Turn(deadline: now + MemoryGovernor.stepNanoseconds)
    }
}
