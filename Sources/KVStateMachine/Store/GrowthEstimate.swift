// SPDX-License-Identifier: Apache-2.0

/// Estimates from above how much a command adds to ``KVStore/datasetBytes``. It reads no key.
enum GrowthEstimate {
    /// Two of these cover a key with a TTL, or the bookkeeping of an element.
    private static var perWord: Int { 40 }
    /// For a command whose length says little about what it adds. It may still add more: see ``DataLimits/margin``.
    private static var allowance: Int { 4 << 10 }

    static func bytes(of call: CommandCall, hasIndexes: Bool) -> Int {
        let (command, length): (CommandID, Int) = (call.command, call.arguments.count)
        // Decoding a step would copy it. An `MSET` of short keys adds the most for its length.
        guard command.spec.number != TransactionStep.number else { return 8 * length }
        let group: CommandSpec.Group = command.spec.group
        var bytes: Int = length + perWord * (1 + call.count)
        // A sorted set stores a member twice, and so does a hash with the name of a field that has a TTL.
        if group == .sortedSet || group == .hash { bytes += length }
        // One more member can make a small sorted set store all of them twice.
        if command.expands || group == .sortedSet { bytes += allowance }
        // Each new word of a text takes about 180 bytes in an index.
        if hasIndexes, group == .hash || command.expands {
            bytes += min(40 * length, 8 * allowance + 4 * length)
        }
        return bytes
    }
}

extension KVStore {
    /// The bytes of data that a command or a transaction is expected to add at most.
    /// - Parameter arguments: In their log format.
    package func expectedGrowth(of command: CommandID, _ arguments: UnsafeRawBufferPointer) -> Int {
        let hasIndexes: Bool = indexCount > 0
        var bytes: Int = 0
        CommandCall(command, unsafe ByteView(arguments), now: 0).forEachCommand { call in
            bytes += GrowthEstimate.bytes(of: call, hasIndexes: hasIndexes)
        }
        return bytes
    }
}
