// SPDX-License-Identifier: Apache-2.0

import Raft

/// Keeps a connection's commands in order when one of them meets a lock or a frozen slot.
///
/// The commands that a connection has in flight carry the same number, their *chain*. Once the group has rejected one
/// of them, the chain is broken, and the group rejects the later ones too. The connection resends all of them with a
/// new number.
struct BrokenChains {
    private var chains: Set<UInt64> = []
    /// The last chain that was found to be intact. It is only a cache, and not part of the state.
    private var lastIntact: UInt64 = 0
    private var order: Queue<(chain: UInt64, time: Int64)> = Queue()

    /// How long a broken chain is remembered.
    ///
    /// That is ten times as long as a command can be in flight before its client is told that it is in doubt.
    private static var milliseconds: Int64 { 30_000 }
    private static var capacity: Int { 1 << 16 }

    /// False if the chain is known to be intact, which costs less than ``contains(_:)``.
    @inline(__always)
    func mayContain(_ chain: UInt64) -> Bool { !chains.isEmpty && chain != lastIntact }

    mutating func contains(_ chain: UInt64) -> Bool {
        assert(
            lastIntact == 0 || !chains.contains(lastIntact),
            "a broken chain is not cached as intact")
        guard !chains.contains(chain) else { return true }
        lastIntact = chain
        return false
    }

    mutating func removeExpired(at now: Int64) {
        while let oldest = order.first, now - oldest.time > Self.milliseconds { removeOldest() }
    }

    mutating func add(_ chain: UInt64, at now: Int64) {
        guard chains.insert(chain).inserted else { return }
        order.append((chain, now))
        lastIntact = 0
        if order.count > Self.capacity { removeOldest() }
    }

    private mutating func removeOldest() {
        if let oldest = order.popFirst() { chains.remove(oldest.chain) }
    }
}

extension BrokenChains: WireCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        for _ in 0..<(try reader.read(UInt32.self)) { try add(reader.read(), at: reader.time()) }
    }

    func write(to writer: inout ByteWriter) {
        writer.write(UInt32(order.count))
        for index in 0..<order.count { writer.write(fields: order[index].chain, order[index].time) }
    }
}
