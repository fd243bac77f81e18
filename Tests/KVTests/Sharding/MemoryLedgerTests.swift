// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway
@testable import KVRouting
@testable import KVStateMachine
@testable import Raft

@Suite struct `The memory of a node` {
    private var ledger = MemoryLedger(node: nodeID(1))

    init() { ledger.limits.data = 1000 }

    private func used(on node: Int = 1) -> Int? { ledger.level(.data, on: nodeID(node))?.used }

    private func usage(_ group: GroupNumber, _ bytes: Int, index: UInt64 = 1, layout: UInt32 = 1)
        -> ReplicaUsage
    {
        ReplicaUsage(
            group: group, index: index, layout: layout, size: MemorySize(data: bytes),
            role: .follower, hasKeys: true)
    }

    /// Records a local replica. Its layout is also the epoch of its slot.
    private mutating func record(_ usage: ReplicaUsage, owning slot: UInt16? = nil) {
        var owners = SlotOwners(.elsewhere)
        if let slot { owners.assign(slot...slot, to: usage.group, epoch: usage.layout ?? 0) }
        ledger.record(usage, owners: owners)
    }

    private mutating func hear(from node: Int, limit: Int = 0, _ replicas: ReplicaUsage...) {
        ledger.receive(
            NodeUsage(node: nodeID(node), limits: MemorySize(data: limit), replicas: replicas))
    }

    @Test mutating func `a group has the room of its fullest node`() {
        record(usage(1, 100))
        record(usage(2, 200))
        hear(from: 2, limit: 500, usage(1, 100), usage(3, 350))
        #expect([1, 2].map { ledger.level(.data, for: $0)?.free } == [50, 700])
        ledger.remove(1)
        #expect(used() == 200)
    }

    @Test mutating func `the limit of a silent node expires`() {
        record(usage(1, 100))
        hear(from: 2, limit: 50, usage(1, 100))
        ledger.review(nil, at: 2999)
        #expect(ledger.level(.data, for: 1)?.free == -50)
        ledger.review(nil, at: 3000)
        #expect(ledger.level(.data, for: 1)?.free == 900)
    }

    @Test mutating func `a replica that the map has removed limits nothing`() throws {
        ledger.review(try ClusterMap(runningOn: 3), at: 0)
        hear(from: 3, limit: 500, usage(1, 100))
        hear(from: 4, limit: 50, usage(1, 100))
        #expect(ledger.level(.data, for: 1)?.free == 400)
    }

    @Test(arguments: [10, 400])
    mutating func `a write counts on the other nodes before they report it`(bytes: Int) {
        hear(from: 2, limit: 500, usage(1, 100))
        record(usage(1, bytes, index: 2))
        #expect(used(on: 2) == bytes)
    }

    @Test
    mutating func `arrived keys do not count on a node that last reported them in their source`() {
        hear(from: 2, limit: 500, usage(1, 400), usage(2, 0))
        record(usage(2, 400, index: 2, layout: 2), owning: 7)
        #expect(used(on: 2) == 400)
        #expect(ledger.report(of: 2).isComplete)
    }

    @Test(arguments: [7, DatabaseSlot.of(1)])
    mutating func `moved keys count once while their source lags`(slot: UInt16) {
        record(usage(1, 600), owning: slot)
        record(usage(2, 100))
        record(usage(2, 650, index: 2, layout: 2), owning: slot)
        #expect(used() == 700)
        record(usage(2, 660, index: 3, layout: 2), owning: slot)
        #expect(used() == 710)
        record(usage(1, 50, index: 2, layout: 2))
        #expect(used() == 710)
    }

    @Test mutating func `moved keys count once when a replica installs an older snapshot`() {
        record(usage(1, 0))
        record(usage(2, 600, layout: 3), owning: 7)
        record(usage(1, 300, index: 2, layout: 2), owning: 7)
        record(usage(1, 600, index: 3, layout: 2), owning: 7)
        #expect(used() == 600)
    }

    @Test mutating func `a lagging replica counts with its group's size, unless it is stuck`() {
        record(usage(1, 900))
        for second in 0...60 {
            hear(from: 2, usage(1, 200, index: 2, layout: 2))
            ledger.review(nil, at: UInt64(second) * 1000)
            #expect(used() == (second < 60 ? 200 : 900))
        }
    }

    @Test(arguments: [false, true])
    mutating func `a restarted replica counts once it has caught up or is stuck`(isStuck: Bool) {
        var replaying = usage(1, 900)
        replaying.role = .starting
        record(replaying)
        ledger.review(nil, at: 0)
        #expect(used() == 0)
        if isStuck { ledger.review(nil, at: 60_000) } else { record(usage(1, 900)) }
        #expect(used() == 900)
    }

    @Test
    mutating func `the replica with the most reads chooses the victims, and otherwise the leader`()
    {
        var (leader, read, cutOff) = (usage(1, 1), usage(1, 1), usage(1, 1))
        leader.role = .leader
        read.reads = 5
        cutOff.role = .leaderless
        record(leader)
        hear(from: 2, read)
        hear(from: 3, usage(1, 1))
        hear(from: 4, cutOff)
        #expect(ledger.choosers(of: 1) == [2, 1, 3].map(nodeID))
    }

    @Test mutating func `a report survives its encoding, and a truncated one is refused`() throws {
        record(usage(1, 100))
        var writer = ByteWriter()
        NodeMessage.memory(ledger.report()).write(to: &writer)
        let decoded: NodeUsage? =
            if case .memory(let report) = try NodeMessage(writer.bytes) { report } else { nil }
        #expect(decoded == ledger.report())
        #expect(
            writer.bytes.indices.allSatisfy {
                (try? NodeMessage(Array(writer.bytes[..<$0]))) == nil
            })
    }
}
