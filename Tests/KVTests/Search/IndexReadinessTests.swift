// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway
@testable import KVStateMachine

@Suite struct `Readiness for searches` {
    let kv = StoreBench()
    let watch = IndexWatch()

    init() throws {
        for number in 0..<100 { try kv.run("HSET d:\(number) n \(number)") }
        watch.stateWasReplaced(by: kv.store, at: 0)
        try kv.run("FT.CREATE old SCHEMA n NUMERIC")
        watch.caughtUp(kv.store, at: 0)
    }

    private func build() {
        while kv.store.hasLeftovers { _ = kv.store.proceed(1000) }
        watch.review(kv.store, at: 0)
    }

    @Test func `waits for an index that the replayed log has created`() {
        #expect(watch.status.awaited == ["old".bytes] && watch.nextCheck < .max)
        build()
        #expect(watch.status == IndexStatus() && watch.nextCheck == .max)
    }

    @Test(arguments: ["FT.CREATE new SCHEMA n TAG", "FT.ALTER old SCHEMA ADD m TAG"])
    func `waits for a later index only after a snapshot`(command: String) throws {
        build()
        try kv.run(command)
        watch.review(kv.store, at: 0)
        #expect(watch.status.incomplete.count == 1 && !watch.status.isRestoring)
        watch.stateWasReplaced(by: kv.store, at: 0)
        #expect(watch.status.isRestoring)
    }

    @Test func `does not wait for a dropped index`() throws {
        try kv.run("FT.DROPINDEX old")
        watch.review(kv.store, at: 0)
        #expect(watch.status == IndexStatus())
    }

    @Test func `stops waiting for good when memory is lacking`() throws {
        kv.store.limits.margin = 0
        try kv.run("KV.DATALIMIT 100")
        watch.review(kv.store, at: 0)
        #expect(watch.status.obstacle == .memory && watch.status.blocked == ["old".bytes])
        #expect(!watch.status.isRestoring)
        try kv.run("KV.DATALIMIT 0")
        watch.review(kv.store, at: 0)
        #expect(watch.status.obstacle == nil && !watch.status.isRestoring)
    }

    @Test func `stops waiting after a minute without progress, but not after a pause`() {
        watch.review(kv.store, at: 600_000)
        #expect(watch.status.isRestoring)
        for second: UInt64 in 601...660 { watch.review(kv.store, at: 1000 * second) }
        #expect(watch.status.obstacle == .stalled && !watch.status.isRestoring)
        build()
        #expect(watch.status == IndexStatus())
    }
}
