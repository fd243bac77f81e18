// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway
@testable import KVStateMachine
@testable import Raft

@Suite struct `A member with an eviction policy` {
    private let harness = GatewayHarness { $0.dataset.maximumBytes = 10_000 }
    private let client: GatewayHarness.Client
    private let value = String(repeating: "x", count: 400)

    init() { client = harness.connect() }

    private var datasetBytes: Int { harness.node.applier.machine.datasetBytes }

    private func use(_ policy: String) {
        #expect(client.call("CONFIG SET maxmemory-policy \(policy)") == "+OK")
    }

    /// Writes each key in an entry of its own. About 20 fit under the limit.
    private func fill(_ prefix: String, _ numbers: Range<Int>, options: String = "") {
        for number in numbers {
            #expect(client.call("SET \(prefix)\(number) \(value) \(options)") == "+OK")
        }
    }

    private func existing(_ prefix: String, _ numbers: Range<Int>) -> [Int] {
        numbers.filter { client.call("EXISTS \(prefix)\($0)") == ":1" }
    }

    @Test func `evicts nothing by default`() {
        fill("k", 0..<20, options: "EX 100")
        #expect(client.call("SET last \(value)").hasPrefix("-OOM "))
        #expect(client.call("DBSIZE", "CONFIG GET maxmemory-policy").hasSuffix("|noeviction"))
    }

    @Test(arguments: ["allkeys-lru", "allkeys-lfu"])
    func `an LRU or LFU policy keeps the keys that were written or read last`(policy: String) {
        use(policy)
        for number in 0..<60 {
            fill("k", number..<number + 1)
            #expect(client.call("STRLEN k0") == ":400")
            #expect(datasetBytes <= 10_000 + 80)
        }
        let kept = existing("k", 1..<60)
        #expect(kept.count >= 18 && kept == Array(60 - kept.count..<60))
        #expect(client.call("INFO stats").contains("evicted_keys:\(59 - kept.count)|"))
    }

    @Test func `allkeys-lrm keeps the keys that were written last, whatever is read`() {
        use("allkeys-lrm")
        for number in 0..<40 {
            fill("k", number..<number + 1)
            _ = client.call("STRLEN k0")
        }
        let kept = existing("k", 0..<40)
        #expect(kept.count >= 18 && kept == Array(40 - kept.count..<40))
    }

    @Test func `allkeys-random evicts new keys before some old ones`() {
        use("allkeys-random")
        fill("k", 0..<40)
        let kept = existing("k", 0..<40)
        #expect(kept.count >= 18 && kept != Array(40 - kept.count..<40))
    }

    @Test func `nodes of machine version 16 are asked for victims by a policy that they know`() {
        let names = Set(EvictionPolicy.allCases.map { $0.known(in: 16).rawValue })
        #expect(names == ["noeviction", "volatile-ttl", "volatile-lru", "allkeys-lru"])
        #expect(EvictionPolicy.allCases.allSatisfy { $0.known(in: 17) == $0 })
    }

    @Test(arguments: ["lru", "lfu", "lrm", "random", "ttl"].map { "volatile-" + $0 })
    func `a volatile policy never evicts a key without a TTL`(policy: String) {
        use(policy)
        fill("queue", 0..<10)
        fill("cache", 0..<40, options: "EX 100")
        fill("queue", 10..<21)
        #expect(client.call("SET last \(value)").hasPrefix("-OOM "))
        #expect(existing("queue", 0..<21).count == 21 && existing("cache", 0..<40).isEmpty)
    }

    @Test func `volatile-ttl evicts the keys that expire soonest`() {
        use("volatile-ttl")
        fill("late", 0..<10, options: "EX 1000")
        fill("soon", 0..<30, options: "EX 10")
        #expect(existing("late", 0..<10).count == 10)
    }

    @Test func `evicts from other databases, and collections too`() {
        use("allkeys-lru")
        let other = harness.connect()
        let elements = Array(repeating: value, count: 15).joined(separator: " ")
        #expect(other.call("SELECT 3", "RPUSH list \(elements)") == "+OK|:15")
        fill("k", 0..<20)
        #expect(other.call("EXISTS list") == ":0" && existing("k", 0..<20).count == 20)
    }

    @Test func `the eviction and the write that needs it share one entry`() {
        use("allkeys-lru")
        fill("k", 0..<21)
        client.ask("SET last \(value)")
        harness.turn()
        #expect(harness.writes.map(\.batch.count) == [2])
    }

    @Test(arguments: ["PERSIST only", "EXPIRE only 500"])
    func `a key that changes after it was chosen stays`(change: String) throws {
        use("volatile-lru")
        fill("queue", 0..<20)
        #expect(client.call("SET only \(value) EX 100") == "+OK")
        client.ask("SET last \(value)")
        harness.turn()
        try harness.commitElsewhere(change)
        harness.run()
        #expect(client.call("EXISTS only") == "+OK|:1")
    }

    @Test func `a key without a TTL stays, even at the chosen revision`() throws {
        let kv = StoreBench()
        try kv.run("SET k v")
        let revision = kv.index
        #expect(try kv.run("KV.EVICT VOLATILE 0 k \(revision)") == .integer(0))
        #expect(try kv.run("KV.EVICT ANY 0 k \(revision)") == .integer(1))
    }

    @Test func `a command that is larger than the limit evicts nothing`() {
        use("allkeys-lru")
        fill("k", 0..<20)
        #expect(client.call("SET big \(String(repeating: "x", count: 11_000))").hasPrefix("-OOM "))
        #expect(client.call("DBSIZE") == ":20")
    }

    @Test func `a transaction is queued while the data is over the limit`() {
        fill("k", 0..<20)
        #expect(client.call("CONFIG SET maxmemory 3000") == "+OK")
        use("allkeys-lru")
        #expect(client.call("MULTI", "SET a 1", "EXEC") == "+OK|+QUEUED|*1|+OK")
        #expect(datasetBytes <= 3000)
    }

    @Test func `the leader evicts down to a lowered limit without any write`() {
        use("allkeys-lru")
        fill("k", 0..<20)
        #expect(client.call("CONFIG SET maxmemory 3000") == "+OK")
        harness.changeStatus { $0.role = .leader }
        harness.refreshStatus()
        harness.run()
        #expect((2000...3000).contains(datasetBytes))
    }

    @Test func `a write that waits for an eviction gets a reply if the eviction fails`() {
        fill("queue", 0..<19)
        fill("cache", 0..<1, options: "EX 100")
        #expect(client.call("CONFIG SET maxmemory 3000") == "+OK")
        use("volatile-lru")
        client.ask("SET a 1")
        harness.turn()
        #expect(client.answer.isEmpty)
        harness.fail(.rejected(.noLeader))
        harness.turn()
        #expect(client.answer.hasPrefix("-OOM "))
    }

    @Test func `subscribers get an evicted event`() {
        use("allkeys-lru")
        let subscriber = harness.connect()
        _ = subscriber.call("SUBSCRIBE __keyevent@0__:evicted")
        fill("k", 0..<22)
        #expect(subscriber.answer.contains("__keyevent@0__:evicted|$2|k0"))
    }

    @Test func `machine version 10 evicts nothing`() {
        harness.machineVersion = 10
        use("allkeys-lru")
        fill("k", 0..<21)
        #expect(client.call("SET last \(value)").hasPrefix("-OOM "))
    }

    @Test func `an unknown policy is refused with the list of policies`() {
        let reply = client.call("CONFIG SET maxmemory-policy allkeys-ttl")
        #expect(reply.hasPrefix("-ERR ") && reply.contains("allkeys-lru, allkeys-lfu"))
    }
}
