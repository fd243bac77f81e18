// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@Suite struct `The memory limit of SORT and geospatial searches` {
    private let kv = StoreBench()
    private let megabyte = [UInt8](repeating: 120, count: 1_000_000)

    /// A member has `--resident-memory 64mi`, which allows 16 MiB.
    init() throws { try kv.run("KV.KEYLIMIT \(32 << 20) 2") }

    private func isRefused(_ reply: KVReply) -> Bool { reply.text?.hasPrefix("TOOLARGE ") == true }

    @Test func `follows the limits in the log, also after a snapshot`() throws {
        let sort = "SORT list BY nosort LIMIT 0 1 STORE result"
        for _ in 0..<16 { try kv.run("RPUSH list", megabyte) }
        #expect(try kv.run(sort) == .integer(1))
        try kv.run("RPUSH list", megabyte)
        #expect(isRefused(try kv.run(sort)))
        #expect(try kv.ask("LLEN result") == .integer(1))
        #expect(isRefused(try StoreBench(restoring: kv.captured).run(sort)))
        try kv.run("KV.KEYLIMIT 0 2")
        #expect(try kv.run(sort) == .integer(1))
    }

    @Test func `counts weights`() throws {
        try kv.run("SET weight:a", megabyte)
        for _ in 0..<17 { try kv.run("RPUSH list a") }
        #expect(isRefused(try kv.ask("SORT_RO list BY weight:* ALPHA")))
    }

    @Test func `counts only the members near the area of a search`() throws {
        for number in 0..<18 { try kv.run("GEOADD map \(number) 0", [UInt8(number)] + megabyte) }
        let search = "GEOSEARCHSTORE result map FROMLONLAT 0 0 BYRADIUS"
        #expect(try kv.run("\(search) 1 KM") == .integer(1))
        #expect(isRefused(try kv.run("\(search) 5000 KM")))
        #expect(try kv.run("\(search) 5000 KM COUNT 2 ANY") == .integer(2))
    }
}
