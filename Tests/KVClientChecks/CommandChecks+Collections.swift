// SPDX-License-Identifier: Apache-2.0

import KVClient

extension CommandChecks {
    func sets() async throws {
        expect(try await kv.sadd("a", members: [1, 2, 3, 4, 4]), 4)
        expect(try await kv.srem("a", members: [4, 5]), 1)
        try await kv.sadd("b", members: [2])
        expect(try await kv.smove("a", to: "b", member: 3), true)
        expect(try await kv.smembers("b", as: Int.self), [2, 3])
        expect(try await kv.sismember("a", member: 3), false)
        expect(try await kv.smismember("a", members: [1, 3]), [true, false])
        expect(try await kv.scard("a"), 2)
        expect(try await kv.sinter(keys: ["a", "b"], as: Int.self), [2])
        expect(try await kv.sunion(keys: ["a", "b"], as: Int.self).sorted(), [1, 2, 3])
        expect(try await kv.sdiff(keys: ["a", "b"], as: Int.self), [1])
        expect(try await kv.sinterstore(keys: ["a", "b"], into: "c"), 1)
        expect(try await kv.sdiffstore(keys: ["a", "none"], into: "c"), 2)
        expect(try await kv.sunionstore(keys: ["a", "b"], into: "c"), 3)
        expect(try await kv.sintercard(keys: ["c", "c"], limit: 2), 2)
        expect(try await kv.srandmember("a", count: 5, as: Int.self).sorted(), [1, 2])
        expect(try await kv.spop("c", count: 5, as: Int.self).sorted(), [1, 2, 3])
        expect(try await kv.scard("c"), 0)
    }

    func sortedSets() async throws {
        expect(
            try await kv.zadd("z", members: [("a", 1), ("b", 2), ("c", 3), ("d", .infinity)]), 4)
        expect(
            try await kv.zadd("z", members: [("a", 0), ("new", 9)], .ifPresent, onlyIf: .greater), 0
        )
        expect(try await kv.zmscore("z", members: ["a", "new", "d"]), [1, nil, .infinity])
        expect(try await kv.zincrby("z", member: "c", by: 0.5), 3.5)
        expect(try await kv.zscore("z", member: "c"), 3.5)
        expect(try await kv.zcard("z"), 4)
        expect(try await kv.zrank("z", member: "b"), 1)
        expect(try await kv.zrevrank("z", member: "b"), 2)
        expect(try await kv.zcount("z", min: .exclusive(1), max: .inclusive(3.5)), 2)
        expect(try await kv.zrange("z"), ["a", "b", "c", "d"])
        expect(
            try await kv.zrange("z", .ranks(start: 0, stop: 1), reversed: true, as: String.self),
            ["d", "c"])
        expect(
            try await kv.zrange(
                "z", .scores(min: .inclusive(2), max: .exclusive(9)), reversed: true, limit: 1..<3),
            ["b"])
        expect(
            try await kv.zrangeWithScores("z", reversed: true, limit: 1..<2, as: String.self),
            [KV.Scored("c", score: 3.5)])
        expect(try await kv.zrangestore("z", .all, into: "top", reversed: true, limit: 0..<2), 2)
        expect(try await kv.zrandmember("top", count: 5, as: String.self).sorted(), ["c", "d"])
        expect(try await kv.zrem("z", members: ["b", "none"]), 1)
        expect(try await kv.zpopmin("z", count: 1, as: String.self), [KV.Scored("a", score: 1)])
        expect(try await kv.zpopmax("z", count: 2, as: String.self).map(\.member), ["d", "c"])
        try await kv.zadd("n", members: [("a", 0), ("b", 0), ("c", 0), ("d", 0)])
        expect(try await kv.zlexcount("n", min: .inclusive("b"), max: .exclusive("d")), 2)
        expect(try await kv.zrange("n", .names(min: .exclusive("b"))), ["c", "d"])
        expect(try await kv.zremrange("n", .names(max: .inclusive("a"))), 1)
        expect(try await kv.zremrange("n", .ranks(start: 0, stop: 0)), 1)
        expect(try await kv.zremrange("n", .all), 2)
    }

    func sortedSetCombinations() async throws {
        let keys = ["a", "b"]
        try await kv.zadd("a", members: [(1, 1), (2, 2)])
        try await kv.zadd("b", members: [(2, 10), (3, 20)])
        expect(
            try await kv.zinter(keys: keys, weights: [2, 1], aggregate: .min, as: Int.self),
            [KV.Scored(2, score: 4)])
        expect(
            try await kv.zunion(keys: keys, weights: [1, 2], aggregate: .max, as: Int.self).map(
                \.score), [1, 20, 40])
        expect(try await kv.zdiff(keys: keys, as: Int.self), [KV.Scored(1, score: 1)])
        expect(try await kv.zdiffstore(keys: keys, into: "c"), 1)
        expect(
            try await kv.zunionstore(keys: keys, into: "c", weights: [3, 1], aggregate: .min), 3)
        expect(try await kv.zscore("c", member: 2), 6)
        expect(
            try await kv.zinterstore(keys: keys, into: "c", weights: [3, 1], aggregate: .sum), 1)
        expect(try await kv.zscore("c", member: 2), 16)
    }

    func streams() async throws {
        let ids = (1...4).map { KV.StreamID(milliseconds: 5, sequence: $0) }
        for id in ids {
            expect(
                try await kv.xadd("s", fields: ["job": Job(id: 1), "n": id.sequence], id: id), id)
        }
        expect(try await kv.xlen("s"), 4)
        let entries = try await kv.xrange(
            "s", min: .exclusive(ids[0]), max: .inclusive(ids[3]), count: 2)
        expect(entries.map(\.id), [ids[1], ids[2]])
        expect(entries.first?.stream, "s")
        expect(try entries.first?.value(of: "job", as: Job.self), Job(id: 1))
        expect(
            try await kv.xrevrange("s", min: .inclusive(ids[0]), max: .exclusive(ids[3]), count: 1)
                .map(\.id), [ids[2]])
        expect(
            try await kv.xread(streams: ["s": .after(ids[0]), "none": .start], count: 2), entries)
        expect(try await kv.xread(streams: ["s": .end], block: .zero), [])
        expect(try await kv.xdel("s", ids: [ids[3]]), 1)
        expect(try await kv.xtrim("s", to: .minimumID(ids[1])), 1)
        expect(try await kv.xadd("s", fields: ["n": 5], trim: .maximumLength(1)) > ids[3], true)
        expect(try await kv.xlen("s"), 1)
    }

    func consumerGroups() async throws {
        try await kv.xgroupCreate("s", group: "g", at: .start)
        await expectError("BUSYGROUP") { try await kv.xgroupCreate("s", group: "g") }
        var ids: [KV.StreamID] = []
        for number in 0..<3 { ids.append(try await kv.xadd("s", fields: ["n": number])) }
        expect(try await kv.xgroupCreateConsumer("s", group: "g", consumer: "a"), true)
        expect(
            try await kv.xreadgroup(
                keys: ["s"], group: "g", consumer: "a", count: 2, block: .seconds(1)
            ).map(\.id), [ids[0], ids[1]])
        expect(
            try await kv.xreadgroup(keys: ["s"], group: "g", consumer: "a", pendingAfter: ids[0])
                .map(\.id), [ids[1]])
        let groups = try await kv.xinfoGroups("s")
        expect(groups.map { "\($0.name) \($0.lastDeliveredID)" }, ["g \(ids[1])"])
        expect(groups.flatMap { [$0.consumerCount, $0.pendingCount, $0.lag] }, [1, 2, 1])
        expect(
            try await kv.xclaim("s", group: "g", consumer: "b", minimumIdle: .zero, ids: [ids[0]])
                .map(\.id), [ids[0]])
        expect(
            try await kv.xpending("s", group: "g", consumer: "b", count: 5).map(\.deliveryCount),
            [2])
        expect(try await kv.xpending("s", group: "g", after: ids[0]).map(\.consumer), ["a"])
        expect(try await kv.xpending("s", group: "g", minimumIdle: .seconds(500)), [])
        let claimed = try await kv.xautoclaim(
            "s", group: "g", consumer: "c", minimumIdle: .zero, count: 1)
        expect(claimed.entries.map(\.id), [ids[0]])
        expect(claimed.next, ids[1])
        expect(
            try await kv.xautoclaim(
                "s", group: "g", consumer: "c", minimumIdle: .zero, start: ids[1]
            ).next, nil)
        expect(try await kv.xack("s", group: "g", ids: [ids[0], ids[2]]), 1)
        try await kv.xdel("s", ids: [ids[1]])
        expect(
            try await kv.xreadgroup(keys: ["s"], group: "g", consumer: "c", pendingAfter: .zero)
                .map(\.fields), [[:]])
        expect(try await kv.xgroupDelConsumer("s", group: "g", consumer: "c"), 1)
        try await kv.xgroupSetID("s", group: "g", to: .end)
        expect(try await kv.xreadgroup(keys: ["s"], group: "g", consumer: "a"), [])
        expect(try await kv.xgroupDestroy("s", group: "g"), true)
    }

    func geo() async throws {
        let origin = KV.Coordinate(longitude: 10, latitude: 0)
        let east = KV.Coordinate(longitude: 11, latitude: 0)
        expect(try await kv.geoadd("g", members: [("origin", origin), ("east", east)]), 2)
        expect(try await kv.geoadd("g", members: [("other", east)], .ifPresent), 0)
        expect(
            try await kv.geopos("g", members: ["east", "none"]).map { $0?.longitude.rounded() },
            [11, nil])
        expect(try await kv.geodist("g", from: "origin", to: "east").map { Int($0 / 1000) }, 111)
        expect(try await kv.geohash("g", members: ["none", "east"]).map { $0?.count }, [nil, 11])
        let found = try await kv.geosearch(
            "g", around: .member("east"), within: .radius(meters: 200_000), count: 5,
            as: String.self)
        expect(found.map(\.member), ["east", "origin"])
        expect(found.map { Int($0.meters / 1000) }, [0, 111])
        expect(found.map { $0.coordinate.longitude.rounded() }, [11, 10])
        let wide = KV.GeoArea.box(widthMeters: 300_000, heightMeters: 1000)
        expect(try await kv.geosearch("g", around: .coordinate(origin), within: wide).count, 2)
        expect(
            try await kv.geosearchstore(
                "g", into: "near", around: .coordinate(origin), within: wide, count: 1), 1)
        expect(try await kv.zrange("near"), ["origin"])
    }

    func scripts() async throws {
        let add = "return redis.call('INCRBY', KEYS[1], ARGV[1])"
        expect(try await kv.eval(add, keys: ["n"], arguments: [2], as: Int.self), 2)
        let digest = try await kv.scriptLoad(add)
        expect(try await kv.evalsha(digest, keys: ["n"], arguments: [3], as: Int.self), 5)
        expect(try await kv.eval("return nil"), nil)
        expect(try await kv.eval("return true", as: Bool.self), true)
        expect(try await kv.eval("return {'a', false, 'b'}", as: [String?].self), ["a", nil, "b"])
        expect(try await kv.eval("return {{1}, {2, 3}}", as: [[Int]].self), [[1], [2, 3]])
        let change = "local job = cjson.decode(ARGV[1]); job.id = 2; return cjson.encode(job)"
        expect(try await kv.eval(change, arguments: [Job(id: 1)], as: Job.self), Job(id: 2))
        await expectError("NOPE") { try await kv.eval("return redis.error_reply('NOPE')") }
        let library =
            "#!lua name=math\nredis.register_function('add', function(KEYS, ARGV) \(add) end)"
        expect(try await kv.functionLoad(library), "math")
        expect(try await kv.functionLoad(library, replace: true), "math")
        expect(try await kv.fcall("add", keys: ["n"], arguments: [4], as: Int.self), 9)
        try await kv.functionDelete(library: "math")
        await expectError("not found") { try await kv.fcall("add") }
    }

    func scans() async throws {
        let names = (100..<700).map(String.init)
        let values = Dictionary(uniqueKeysWithValues: names.map { ($0, 1) })
        let wanted = Set(names.filter { $0.hasSuffix("7") })
        try await kv.mset(values)
        try await kv.hset("h7", fields: values)
        try await kv.sadd("s", members: names.map { "m" + $0 })
        try await kv.zadd("z", members: names.map { ($0, 1) })
        let keys = kv.scan(matching: "*7", ofType: .string, pageSize: 200, as: String.self)
        expect(Set(try await keys.collect()), wanted)
        let fields = try await kv.hscan("h7", matching: "*7", pageSize: 200, as: Int.self).collect()
        expect(Set(fields.filter { $0.value == 1 }.map(\.field)), wanted)
        let members = try await kv.sscan("s", matching: "*7", pageSize: 200, as: String.self)
            .collect()
        expect(Set(members), Set(wanted.map { "m" + $0 }))
        let scored = try await kv.zscan("z", matching: "*7", pageSize: 200, as: String.self)
            .collect()
        expect(Set(scored.filter { $0.score == 1 }.map(\.member)), wanted)
        expect(try await kv.sscan("none").collect(), [])
    }
}
