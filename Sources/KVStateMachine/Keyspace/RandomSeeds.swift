// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Tells the running command from all others with the same log index. Each command resets it, so it is not part of the state.
struct CommandPlace {
    /// The command's offset within its log entry.
    var offset: UInt32 = 0
    /// In a `MULTI` block, a number that differs for each of its commands.
    var item: UInt32 = 0
    /// In a `prepare` or a `commit`, the transaction's nonce. It replaces the position in the log, so that a participant's
    /// commands draw the same in their trial and in their real run.
    var nonce: UInt64?
}

extension Keyspace {
    /// Returns the generator for a command's random choices.
    ///
    /// For a logged command, the seed depends only on the log, so all members choose alike. A read outside the log gets a
    /// different seed each time, and on each member.
    func generator(for call: CommandCall, _ key: Key) -> SplitMix64 {
        let turn: UInt64 = UInt64(call.turn) << 32
        let seed: UInt64 =
            if !call.isLogged {
                clock.readSalt ^ (allocator.cache?.probe.seed ?? lookups.seed)
            } else if let run = clock.repeatable {
                run.seed(for: call, key)
            } else if semantics.has(.independentCommands) {
                commandSeed ^ turn
            } else {
                clock.index.rawValue ^ shards[key.hash].digest ^ turn
            }
        return SplitMix64(seed: ValueDigest.seed(seed, key.hash.rawValue))
    }

    /// The seed of the running logged command.
    var commandSeed: UInt64 {
        let place: CommandPlace = clock.place
        if let nonce = place.nonce { return ValueDigest.seed(nonce, ~UInt64(place.item)) }
        // The time sets apart the entries of other clusters that have the same index.
        let entry: UInt64 = ValueDigest.seed(clock.index.rawValue, UInt64(bitPattern: now))
        return ValueDigest.seed(
            entry, UInt64(place.offset) << 32 | UInt64(place.item))
    }
}

extension ValueDigest {
    /// Mixes two numbers into a seed.
    static func seed(_ first: UInt64, _ second: UInt64) -> UInt64 {
        folded(first ^ 0x9E37_79B9_7F4A_7C15, second ^ 0xC2B2_AE3D_27D4_EB4F)
    }
}

extension Lookups {
    /// A number that changes with every read outside the log.
    var seed: UInt64 {
        unsafe count.hits &+ count.misses &<< 32 &+ abandonedCount &* 0x9E37_79B9_7F4A_7C15
    }
}

extension KVStore {
    /// Makes reads outside the log draw differently than on other members, and than before a restart.
    package func saltReads(member: UInt64, startedAt: UInt64) {
        clock.readSalt = ValueDigest.seed(member, startedAt)
    }
}
