// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftLua
import Testing

@testable import KVStateMachine
@testable import SwiftRaftNumerics

@Suite struct `A fast algorithm has the same result as a plain one` {
    let kv = StoreBench()

    @Test func `for sines, cosines and arctangents, to the last bit`() {
        var random = SplitMix64(seed: 1)
        var quickCount = 0
        let count = testSize(quick: 1500, full: 300_000)
        for number in 0..<count {
            let share = Double.random(in: -1...1, using: &random)
            let small = Double(sign: .plus, exponent: -number % 60, significand: share)
            let x: Double = [4 * share, small, .pi / 2 + small, -.pi + small][number % 4]
            let (sine, cosine) = Maths.turn(x)
            #expect(Maths.sin(x) == sine.value && Maths.cos(x) == cosine.value, "\(x)")
            let ratio = Maths.Precise(high: abs(number % 2 == 0 ? share : small))
            #expect(Maths.atan(ratio.high) == Maths.arctangent(ratio).value, "\(ratio)")
            if Maths.quickSine(4 * share) != nil { quickCount += 1 }
        }
        #expect(quickCount > count * 99 / 100)
    }

    @Test func `for counting bits`() throws {
        var random = SplitMix64(seed: 2)
        let bytes = (0..<300).map { _ in UInt8.random(in: 0...255, using: &random) }
        try kv.run("SET k", bytes)
        for _ in 0..<60 {
            let first = Int.random(in: 0..<300, using: &random)
            let last = Int.random(in: first..<300, using: &random)
            let count = bytes[first...last].reduce(0) { $0 + $1.nonzeroBitCount }
            #expect(try kv.ask("BITCOUNT k \(first) \(last)") == .integer(Int64(count)))
        }
    }

    @Test func `for finding and combining bits`() throws {
        var random = SplitMix64(seed: 5)
        for _ in 0..<20 {
            let place = Int.random(in: 0..<2000, using: &random)
            let start = Int.random(in: 0..<2000, using: &random)
            try kv.run("SET zeros", [UInt8](repeating: 0, count: 250))
            try kv.run("SETBIT zeros \(place) 1")
            try kv.run("BITOP NOT ones zeros")
            let expected = KVReply.integer(start <= place ? Int64(place) : -1)
            #expect(try kv.ask("BITPOS zeros 1 \(start) 1999 BIT") == expected)
            #expect(try kv.ask("BITPOS ones 0 \(start) 1999 BIT") == expected)
        }
    }

    @Test func `for the bounding box of a geospatial search`() throws {
        var random = SplitMix64(seed: 3)
        func draw(_ most: Double) -> Double { .random(in: -most...most, using: &random) }
        for number in 0..<testSize(quick: 1000, full: 200_000) {
            let scale = Double(sign: .plus, exponent: -number % 20, significand: 1)
            let centre = try GeoPoint(
                longitude: number % 3 == 0 ? 180 : draw(180), latitude: draw(85))
            let longitude = centre.longitude + (number % 7 == 0 ? 0 : draw(180) * scale)
            let point = try GeoPoint(
                longitude: longitude.remainder(dividingBy: 360),
                latitude: min(
                    85, max(-85, centre.latitude + (number % 11 == 0 ? 0 : draw(90) * scale))))
            // The point is on the edge of the circle, and in a corner of the box.
            let radius = centre.redisDistance(to: point)
            #expect(GeoBounds(around: centre, across: radius, up: radius).mayContain(point))
            let up = GeoPoint.radians(abs(point.latitude - centre.latitude)) * GeoPoint.earthRadius
            let across = point.distance(along: centre.longitude)
            #expect(GeoBounds(around: centre, across: across, up: up).mayContain(point))
        }
        let bounds = GeoBounds(
            around: try GeoPoint(longitude: 180, latitude: 0), across: 1e5, up: 1e5)
        #expect(try !bounds.mayContain(GeoPoint(longitude: -179, latitude: 0)))
        #expect(try !bounds.mayContain(GeoPoint(longitude: 180, latitude: 1)))
    }

    @Test(arguments: [false, true]) func `for distances, also on the edge of an area`(
        roundsAsRedis: Bool
    ) throws {
        var random = SplitMix64(seed: 6)
        func draw(_ most: Double) -> Double { .random(in: -most...most, using: &random) }
        for number in 0..<testSize(quick: 2000, full: 400_000) {
            let scale = Double(sign: .plus, exponent: -number % 29, significand: 1)
            let origin = try GeoPoint(
                longitude: number % 3 == 0 ? 180 : draw(180), latitude: draw(85))
            let longitude = origin.longitude + (number % 7 == 0 ? 0 : draw(180) * scale)
            let latitude = origin.latitude + (number % 11 == 0 ? 0 : draw(170) * scale)
            let point = try GeoPoint(
                longitude: longitude.remainder(dividingBy: 360),
                latitude: min(85, max(-85, latitude)))
            let ruler = GeoRuler(from: origin, roundsAsRedis: roundsAsRedis)
            let (estimate, exact) = (ruler.estimate(to: point), ruler.distance(to: point))
            #expect(abs(estimate.value - exact) <= exact * GeoRuler.Estimate.tolerance / 16)
            #expect(
                estimate.isAtMost(exact) { exact } && !estimate.isAtMost(exact.nextDown) { exact })
            let across = point.distance(along: origin.longitude)
            #expect(ruler.isAcross(point, atMost: across))
            #expect(!ruler.isAcross(point, atMost: across.nextDown))
            // In this unit, the distance is halfway between two texts.
            let unit = max(exact, 1) / 1.00005
            #expect(
                ruler.reply(for: point, estimate, in: unit)
                    == .bytes(GeoPoint.text(exact / unit, places: 4)))
        }
    }

    @Test(arguments: ["ASC", "DESC"]) func `for the order of places at almost equal distances`(
        order: String
    ) throws {
        let offsets = [-0.3, -0.2, -0.1, 0.1, 0.2, 0.3]
        let places = offsets.flatMap { x in offsets.map { y in (x, y, "\(y),\(x)") } }
        try kv.run(
            "GEOADD k "
                + places.map { "\($0) \($1) \($2) \($0) \($1) twin\($2)" }.joined(separator: " "))
        let search = "k FROMLONLAT 0 0 BYRADIUS 40 km"
        try kv.run("GEOSEARCHSTORE exact \(search) STOREDIST")
        let all = try kv.ask("ZRANGE exact 0 -1" + (order == "DESC" ? " REV" : ""))
        #expect(try kv.ask("GEOSEARCH \(search) \(order)") == all)
        guard case .array(let names) = all, names.count == 48 else {
            throw KVError("too few places")
        }
        for count in [1, 7, 12] {
            #expect(
                try kv.ask("GEOSEARCH \(search) \(order) COUNT \(count)")
                    == .array(Array(names.prefix(count))))
        }
    }

    @Test(arguments: ["", "DESC", "ALPHA", "BY w* ALPHA DESC", "BY w*"])
    func `for the first few results of SORT`(options: String) throws {
        try kv.run("RPUSH k " + (0..<80).map { "\($0 * 37 % 53)" }.joined(separator: " "))
        try kv.run("MSET " + (0..<40).map { "w\($0) \($0 % 7)" }.joined(separator: " "))
        guard case .array(let all) = try kv.ask("SORT_RO k \(options)"), all.count == 80 else {
            throw KVError("no list")
        }
        for (offset, count) in [(0, 0), (0, 1), (0, 10), (13, 7), (5, 0)] {
            let line = "SORT_RO k \(options) LIMIT \(offset) \(count)"
            let expected = KVReply.array(Array(all[offset..<offset + count]))
            #expect(try kv.ask(line) == expected)
            #expect(kv.apply(try KVCommand(line.words), steps: 3) == expected)
        }
    }

    @Test(arguments: [3, 40, 1500]) func `for finding the blocks of a Bloom filter`(items: Int)
        throws
    {
        try kv.run("BF.RESERVE k 0.01 40000")
        try kv.run("BF.MADD k " + (0..<items / 3).map { "\($0)" }.joined(separator: " "))
        let blocks = try "k".bytes.withView { key in
            Result { try kv.store.databases.first.elements(of: Key(key), .bloom) }
        }.get()
        for number in 1...500 {
            let (quick, plain) = (
                BloomBlock.bytes(number, in: blocks), BloomBlock.find(number, in: blocks)
            )
            #expect(quick?.bytes == plain.bytes?.bytes, "block \(number)")
        }
    }

    @Test(arguments: [1, 7, Int.max]) func `for a stable sort in slices`(slice: Int) {
        var random = SplitMix64(seed: 4)
        for count in [0, 1, 2, 3, 8, 33, 100] {
            var sort = MergeSort<(key: UInt64, index: Int)>()
            sort.items = (0..<count).map { (random.next() % 10, $0) }
            let expected = sort.items.sorted { $0 < $1 }.map(\.index)
            var (used, isDone) = (0, false)
            while !isDone {
                var steps = slice
                isDone = sort.proceed(&steps) { a, b, _ in a.key < b.key }
                used += slice - steps
            }
            #expect(sort.items.map(\.index) == expected)
            #expect(used == count * (Int.bitWidth - (count - 1).leadingZeroBitCount))
        }
    }

    @Test(.slow) func `for lookups in a set, in any order`() throws {
        try kv.run("SADD k " + (0..<1500).map { "m\(2 * $0)" }.joined(separator: " "))
        let set = try "k".bytes.withView { key in
            Result { try kv.store.databases.first.elements(of: Key(key), .set) }
        }.get()
        let names = (0..<3000).map { (name: "m\($0)".bytes, isMember: $0 % 2 == 0) }
        let inOrder = names.map { ($0.name.withView { ElementKey($0).word }, $0) }.sorted {
            $0.0 < $1.0
        }.map(\.1)
        var cursor = MemberCursor()
        for (name, isMember) in inOrder + inOrder.flatMap({ [$0, $0] }).prefix(600) + names {
            let isFound = name.withView { cursor.find(ElementKey($0), in: set) != nil }
            #expect(isFound == isMember)
        }
    }

    /// With short slices, only the first members are collected in a table.
    @Test(.slow, arguments: [1, 4, 256]) func `for combining sets and sorted sets`(steps: Int)
        throws
    {
        var random = SplitMix64(seed: UInt64(steps))
        let inputs: [[String: Double]] = [400, 30, 500, 600, 700, 800].enumerated().map {
            index, count in
            var scores: [String: Double] = [:]
            for _ in 0..<count {
                scores["m\(random.next() % 500)"] = Double(random.next() % 40) / 4 - 5
            }
            scores[String(repeating: "long", count: 400)] = Double(index)
            return scores
        }
        for (index, scores) in inputs.enumerated() {
            try kv.run("SADD s\(index) " + scores.keys.joined(separator: " "))
            try kv.run("ZADD z\(index) " + scores.map { "\($1) \($0)" }.joined(separator: " "))
        }
        func check(_ line: String, equals fill: String) throws {
            _ = kv.apply(try KVCommand(line.words), steps: steps)
            try kv.run("DEL expected")
            try kv.run(fill)
            let read = fill.hasPrefix("S") ? "SMEMBERS %" : "ZRANGE % 0 -1 WITHSCORES"
            let replies = try ["result", "expected"].map { key in
                try kv.ask(
                    read.split(separator: " ").map { $0 == "%" ? key : String($0) }.joined(
                        separator: " "))
            }
            #expect(replies[0] == replies[1], "\(line)")
            kv.store._checkInvariants()
        }
        for chosen in [[0, 2], [1, 0], [0, 2, 3, 4, 5, 0]] {
            let sums = chosen.reduce(into: [String: Double]()) {
                $0.merge(inputs[$1], uniquingKeysWith: +)
            }
            let common = sums.filter { member in chosen.allSatisfy { inputs[$0][member.key] != nil }
            }
            func keys(_ prefix: String) -> String {
                chosen.map { "\(prefix)\($0)" }.joined(separator: " ")
            }
            for (name, scores) in [("UNION", sums), ("INTER", common)] {
                try check(
                    "S\(name)STORE result \(keys("s"))",
                    equals: "SADD expected " + scores.keys.joined(separator: " "))
                try check(
                    "Z\(name)STORE result \(chosen.count) \(keys("z"))",
                    equals: "ZADD expected " + scores.map { "\($1) \($0)" }.joined(separator: " "))
            }
            #expect(
                try kv.ask("SINTERCARD \(chosen.count) \(keys("s"))")
                    == .integer(Int64(common.count)))
        }
    }
}

@Suite struct `Machine version 17 charges a script less` {
    private func steps(of line: String, in version: MachineVersion) throws -> Int {
        let kv = StoreBench()
        kv.version = version
        try kv.run("PFADD h a")
        try kv.run("GEOADD g 1 1 a")
        try kv.run("RPUSH l 1 2 3 4")
        #expect(
            kv.apply(
                try KVCommand(["EVAL", "redis.call(unpack(ARGV))", "0"].map(\.bytes) + line.words)
            ).text == nil)
        return kv.store.scripting.settings.stepLimit
            - kv.store.scripting.preparedMachine().lua.stepsLeft
    }

    @Test(arguments: [
        ("PFADD h b c", (192 - 4) * 160), ("PFADD h", 0), ("PFMERGE new h", (1024 - 16) * 160),
        ("PFCOUNT h", (1024 - 256) * 8), ("GEOSEARCH g FROMMEMBER a BYRADIUS 1 km", (80 - 16) * 8),
        ("GEOSEARCHSTORE new g FROMMEMBER a BYRADIUS 1 km", (80 - 2) * 160),
        ("PFCOUNT missing", 0), ("SORT_RO l LIMIT 0 1", 2 * 4 * 8), ("SORT_RO l LIMIT 0 2", 0),
    ])
    func `for HyperLogLogs, geospatial searches and SORT`(line: String, saved: Int) throws {
        let before = try steps(of: line, in: StoreFeature.release4Commands.version)
        #expect(try before - steps(of: line, in: StoreFeature.revisedSteps.version) == saved)
    }
}
