// SPDX-License-Identifier: Apache-2.0

import KVGateway
import KVStateMachine
import Raft

extension GatewayOptions {
    /// Draws the options of one incarnation of a member. Most limits are tiny in some incarnations.
    static func draw(_ random: inout SplitMix64) -> GatewayOptions {
        var options = GatewayOptions()
        // The programs of a world differ in something else than the commands they know.
        options.machineVersion = KVStore.machineVersions.upperBound
        if random.isOne(in: 4) { options.maximumPipeline = random.number(in: 1...4) }
        if random.isOne(in: 4) { options.maximumLogReads = random.number(in: 1...3) }
        if random.isOne(in: 4) { options.maximumOutputBytes = random.number(in: 1...200) }
        if random.isOne(in: 4) { options.maximumInFlightBytes = random.number(in: 1...500) }
        if random.isOne(in: 4) { options.maximumUnreadBytes = random.number(in: 1...100) }
        var memory = random.split("memory")
        if memory.isOne(in: 4) {
            // Values are sent from where they lie, and what is long goes one by one.
            options.clientMemory = memory.number(in: 1000...8999)
            options.assuredBytes = memory.number(in: 1...200)
        }
        // Parts of a turn's commands then have fates of their own.
        if random.isOne(in: 2) { options.chunkBytes = random.number(in: 1...200) }
        var reads: SplitMix64 = random.split("long reads")
        if reads.isOne(in: 3) { options.longReads.shorten(&reads) }
        var overflow: SplitMix64 = random.split("overflow")
        // A simulated socket is full only briefly. Without a delay, that counts as a client that has stopped reading.
        if overflow.isOne(in: 2) { options.overflowMilliseconds = 0 }
        return options
    }
}

extension LongReadOptions {
    /// Makes reads of a few elements long.
    mutating func shorten(_ random: inout SplitMix64) {
        (firstSteps, sliceSteps) = (random.one(of: [1, 4, 16]), random.one(of: [1, 3, 8]))
        spareSteps = firstSteps / 16 * 32
        iterationSteps = random.one(of: [8, 24])
        maximumCount = random.one(of: [1, maximumCount, maximumCount])
    }
}
