// SPDX-License-Identifier: Apache-2.0

import KVClient

/// Calls every typed command. Each group starts with an empty database.
struct CommandChecks {
    let kv: Executor

    func run() async throws {
        let groups: [() async throws -> Void] = [
            keys, expiry, strings, bitmaps, hyperLogLogs, hashes, lists, blockingPops, sets,
            sortedSets, sortedSetCombinations, streams, consumerGroups, geo, json, search, scripts,
            scans, bloomFilters,
        ]
        for group in groups {
            try await kv.flushdb()
            try await group()
        }
    }

    func keys() async throws {
        expect(try await kv.randomkey(), nil)
        try await kv.mset(["a": 1, "b": "two"])
        expect(try await kv.exists(keys: ["a", "b", "none"]), 2)
        expect(try await kv.dbsize(), 2)
        expect(try await kv.type("a"), .string)
        expect(try await kv.type("none"), nil)
        expect(try await kv.keys(matching: "a*", as: [UInt8].self), [[97]])
        expect(try await kv.copy("a", to: "b"), false)
        expect(try await kv.copy("a", to: "b", replace: true), true)
        expect(try await kv.renamenx("a", to: "b"), false)
        try await kv.rename("a", to: "c")
        expect(try await kv.del(keys: ["a", "b"]), 1)
        expect(try await kv.randomkey(as: String.self), "c")
        let payload = try await kv.dump("c") ?? []
        await expectError("BUSYKEY") { try await kv.restore("c", from: payload) }
        let before = try await kv.revision("c")
        try await kv.restore("c", from: payload, ttl: .seconds(500), replace: true)
        expect(try await kv.revision("c") > before, true)
        expect(try await kv.get("c", as: Int.self), 1)
        expect(try await kv.ttl("c").isNear(500), true)
        expect(try await kv.publish("hello", to: "nobody"), 0)
    }

    func search() async throws {
        try await kv.createIndex(
            "items", prefix: "item:", onJSON: true, schema: ["$.price", "AS", "price", "NUMERIC"])
        for price in 1...4 { _ = try await kv.jsonSet("item:\(price)", to: ["price": price]) }
        let found = try await kv.search(
            "items", query: "@price:[$least +inf]", parameters: ["least": Array("2".utf8)],
            fields: ["price"],
            sortBy: "price", descending: true, offset: 1, count: 1)
        expect(found.total, 3)
        expect(found.documents.map(\.key), ["item:3"])
        expect(found.documents.map(\.fields), [["price": "3"]])
        try await kv.dropIndex("items")
    }

    func json() async throws {
        struct Cart: Codable, Equatable {
            var owner: String
            var items: [Int]
        }
        expect(try await kv.jsonGet("cart", as: Cart.self), nil)
        expect(try await kv.jsonSet("cart", to: Cart(owner: "ann", items: [1, 2, 3])), true)
        expect(try await kv.jsonSet("cart", path: "$.owner", to: "bob"), true)
        expect(try await kv.jsonSet("cart", path: "$.owner", to: "eve", .ifAbsent), false)
        expect(try await kv.jsonDel("cart", path: "$.items[?(@ > 2)]"), 1)
        expect(try await kv.jsonGet("cart", as: Cart.self), Cart(owner: "bob", items: [1, 2]))
        expect(try await kv.jsonMerge("cart", path: "$", patch: ["owner": "joe"]), true)
        expect(try await kv.jsonSelect("cart", path: "$.owner", as: String.self), ["joe"])
        expect(try await kv.jsonSelect("none", path: "$.owner", as: String.self), [])
        expect(try await kv.typeName("cart"), "ReJSON-RL")
        expect(try await kv.typeName("none"), nil)
        expect((try? await kv.type("cart").debugDescription), nil)
    }

    func expiry() async throws {
        expect(try await kv.ttl("a"), .absent)
        try await kv.set("a", to: 1)
        expect(try await kv.ttl("a"), .forever)
        expect(try await kv.expiretime("a"), nil)
        expect(try await kv.expire("a", after: .seconds(500), .ifAny), false)
        expect(try await kv.expire("a", after: .seconds(100_000_000), .ifNone), true)
        expect(try await kv.ttl("a").isNear(100_000_000), true)
        expect(try await kv.expireat("a", unixMilliseconds: 9_000_000_000_000, .ifEarlier), false)
        expect(try await kv.expireat("a", unixMilliseconds: 9_000_000_000_000, .ifLater), true)
        try await kv.set("a", to: 2, expires: .unchanged)
        expect(try await kv.getex("a", expires: .unchanged), "2")
        expect(try await kv.expiretime("a"), 9_000_000_000_000)
        expect(try await kv.persist("a"), true)
        expect(try await kv.getex("a", expires: .after(.seconds(500)), as: Int.self), 2)
        expect(try await kv.ttl("a").isNear(500), true)
        expect(try await kv.getex("a", expires: .never), "2")
        expect(try await kv.ttl("a"), .forever)
    }

    func strings() async throws {
        expect(try await kv.set("a", to: "x", .ifPresent), false)
        expect(try await kv.set("a", to: "x", .ifAbsent), true)
        expect(try await kv.get("a"), [120])
        expect(try await kv.append("yz", to: "a"), 3)
        expect(try await kv.setrange("a", offset: 1, to: "Y"), 3)
        expect(try await kv.getrange("a", start: 1, end: -1, as: String.self), "Yz")
        expect(try await kv.strlen("a"), 3)
        expect(try await kv.setifeq("a", to: 1, expected: "other"), false)
        expect(
            try await kv.setifeq("a", to: 1, expected: "xYz", expires: .after(.seconds(500))), true)
        expect(try await kv.ttl("a").isNear(500), true)
        expect(try await kv.incr("a"), 2)
        expect(try await kv.incr("a", by: 10), 12)
        expect(try await kv.decr("a", by: 2), 10)
        expect(try await kv.incrbyfloat("a", by: 0.5), 10.5)
        await expectError("not an integer") { try await kv.incr("a") }
        expect(try await kv.getset("a", to: Job(id: 1), expires: .unchanged, as: Double.self), 10.5)
        expect(try await kv.msetnx(["a": 1, "b": 2]), false)
        expect(try await kv.msetnx(["b": Job(id: 2)]), true)
        expect(
            try await kv.mget(keys: ["a", "none", "b"], as: Job.self),
            [Job(id: 1), nil, Job(id: 2)])
        expect(try await kv.delifeq("a", value: Job(id: 2)), false)
        expect(try await kv.delifeq("a", value: Job(id: 1)), true)
        expect(try await kv.getdel("b", as: Job.self), Job(id: 2))
        expect(try await kv.dbsize(), 0)
    }

    func bitmaps() async throws {
        expect(try await kv.setbit("a", offset: 9, to: true), false)
        try await kv.setbit("b", offset: 2, to: true)
        expect(try await kv.getbit("a", offset: 9), true)
        expect(try await kv.bitop(.or, keys: ["a", "b"], into: "c"), 2)
        expect(try await kv.bitcount("c"), 2)
        expect(try await kv.bitcount("c", bits: 0...3), 1)
        expect(try await kv.bitpos("c", of: true, bits: 3...15), 9)
        expect(try await kv.bitpos("none", of: true), nil)
        let operations: [KV.BitfieldOperation] = [
            .set(type: "u8", offset: 8, value: 250), .overflow(.fail),
            .increment(type: "u8", offset: 8, by: 9), .overflow(.saturate),
            .increment(type: "u8", offset: 8, by: 9), .get(type: "i8", offset: 8),
        ]
        expect(try await kv.bitfield("d", operations: operations), [0, nil, 255, -1])
    }

    func hyperLogLogs() async throws {
        expect(try await kv.pfadd("a", elements: [1, 2, "x"]), true)
        expect(try await kv.pfadd("a", elements: [1]), false)
        try await kv.pfadd("b", elements: [2, 3])
        try await kv.pfmerge(keys: ["a", "b"], into: "c")
        expect(try await kv.pfcount(keys: ["c"]), 4)
    }

    func hashes() async throws {
        expect(try await kv.hset("h", fields: ["a": 1, "b": 22, "job": Job(id: 1)]), 3)
        expect(try await kv.hsetnx("h", field: "a", to: 5), false)
        expect(try await kv.hget("h", field: "job", as: Job.self), Job(id: 1))
        expect(try await kv.hdel("h", fields: ["job", "none"]), 1)
        expect(try await kv.hexists("h", field: "job"), false)
        expect(try await kv.hmget("h", fields: ["b", "none"], as: Int.self), [22, nil])
        expect(try await kv.hgetall("h", as: Int.self), ["a": 1, "b": 22])
        expect(try await kv.hlen("h"), 2)
        expect(try await kv.hkeys("h", as: String.self), ["a", "b"])
        expect(try await kv.hvals("h", as: Int.self), [1, 22])
        expect(try await kv.hstrlen("h", field: "b"), 2)
        expect(try await kv.hincrby("h", field: "a", by: 4), 5)
        expect(try await kv.hincrbyfloat("h", field: "a", by: 0.25), 5.25)
        expect(try await kv.hrandfield("h", count: 5, as: String.self).sorted(), ["a", "b"])
        expect(
            try await kv.hexpire("h", fields: ["a", "none"], after: .seconds(500)), [true, false])
        expect(try await kv.hexpire("h", fields: ["a"], after: .seconds(9), .ifLater), [false])
        expect(try await kv.httl("h", fields: ["a"]).map { $0.isNear(500) }, [true])
        expect(try await kv.hpersist("h", fields: ["a", "b"]), [true, false])
        expect(try await kv.httl("h", fields: ["a", "none"]), [.forever, .absent])
        expect(try await kv.hgetdel("h", fields: ["b", "b"], as: Int.self), [22, nil])
        await expectError("WRONGTYPE") { try await kv.get("h") }
    }

    func lists() async throws {
        expect(try await kv.rpush("l", elements: [3, 4, 3, 5]), 4)
        expect(try await kv.lpush("l", elements: [2, 1]), 6)
        expect(try await kv.llen("l"), 6)
        expect(try await kv.lrange("l", start: 1, stop: 2, as: Int.self), [2, 3])
        expect(try await kv.lindex("l", index: -1, as: Int.self), 5)
        expect(try await kv.lpos("l", element: 3, rank: 2), 4)
        expect(try await kv.lpos("l", element: 9), nil)
        expect(try await kv.lrem("l", element: 3, count: -1), 1)
        expect(try await kv.linsert("l", element: 0, .left, of: 1), 6)
        expect(try await kv.linsert("l", element: 7, .right, of: 5), 7)
        expect(try await kv.linsert("l", element: 7, .right, of: 99), nil)
        try await kv.lset("l", index: -1, to: 6)
        expect(try await kv.lpop("l", as: Int.self), 0)
        expect(try await kv.rpop("l", as: Int.self), 6)
        expect(try await kv.lmove("l", to: "l", from: .right, at: .left, as: Int.self), 5)
        expect(try await kv.lmove("l", to: "l"), "5")
        try await kv.ltrim("l", start: 1, stop: -1)
        expect(try await kv.lrange("l"), ["2", "3", "4", "5"])
        let popped = try await kv.lmpop(keys: ["none", "l"], from: .right, count: 2, as: Int.self)
        expect(popped?.key, "l")
        expect(popped?.elements, [5, 4])
        expect(try await kv.lpop("none"), nil)
    }

    func blockingPops() async throws {
        let brief = Duration.milliseconds(1)
        try await kv.rpush("l", elements: [1, 2, 3, 4, 5, 6])
        expect(try await kv.blpop(keys: ["none", "l"], as: Int.self)?.element, 1)
        expect(try await kv.brpop(keys: ["l"], timeout: brief, as: Int.self)?.element, 6)
        expect(
            try await kv.blmpop(keys: ["l"], from: .left, count: 2, timeout: brief, as: Int.self)?
                .elements, [2, 3])
        expect(
            try await kv.blmove(
                "l", to: "m", from: .right, at: .left, timeout: brief, as: Int.self), 5)
        expect(try await kv.blmove("l", to: "m"), "4")
        expect(try await kv.lrange("m"), ["5", "4"])
        // Redis would read a timeout of 0 as no limit.
        expect(try await kv.blpop(keys: ["l"], timeout: .zero)?.key, nil)
        try await kv.zadd("z", members: [(7, 1), (8, 2), (9, 3)])
        expect(try await kv.bzpopmin(keys: ["z"], timeout: brief, as: Int.self)?.member, 7)
        expect(try await kv.bzpopmax(keys: ["z"], timeout: brief, as: Int.self)?.score, 3)
    }
}

extension TimeToLive {
    /// Whether this is what remains of a TTL that was set during this run.
    func isNear(_ seconds: Int) -> Bool {
        guard case .left(let time) = self else { return false }
        return time <= .seconds(seconds) && time > .seconds(seconds - 100)
    }
}
