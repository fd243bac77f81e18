// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import KVStateMachine
import Raft
import Testing

/// The figures are those of Redis.
@Suite struct `Places on earth` {
    let kv = StoreBench()

    init() throws {
        try kv.run("GEOADD g 13.361389 38.115556 Palermo 15.087269 37.502669 Catania")
    }

    /// The names that a search finds.
    private func found(_ line: String) throws -> [String] {
        guard case .array(let replies) = try kv.ask(line) else { return ["no list"] }
        return replies.map { reply in
            if case .bytes(let name) = reply { String(decoding: name, as: UTF8.self) } else { "?" }
        }
    }

    @Test func `a member has the score, the name and nearly the place that it has in Redis`() throws
    {
        #expect(try kv.ask("ZSCORE g Palermo") == .double(3_479_099_956_230_698))
        #expect(
            try kv.ask("GEOHASH g Palermo Catania none")
                == .array([.text("sqc8b49rny0"), .text("sqdtr74hyu0"), .null]))
        #expect(
            try kv.ask("GEOPOS g Palermo none")
                == .array([
                    .array([.double(13.361389338970184), .double(38.1155563954963)]), .noArray,
                ]))
    }

    @Test func `distances are measured along the surface`() throws {
        #expect(try kv.ask("GEODIST g Palermo Catania") == .text("166274.1516"))
        #expect(try kv.ask("GEODIST g Palermo Catania mi") == .text("103.3182"))
        #expect(try kv.ask("GEODIST g Palermo none") == .null)
    }

    @Test func `a search finds what is in a circle or a box, the nearest first if asked`() throws {
        #expect(
            try found("GEOSEARCH g FROMLONLAT 15 37 BYRADIUS 200 km ASC") == ["Catania", "Palermo"])
        #expect(try found("GEOSEARCH g FROMLONLAT 15 37 BYRADIUS 200 km COUNT 1") == ["Catania"])
        #expect(try found("GEOSEARCH g FROMMEMBER Palermo BYBOX 400 100 km DESC") == ["Palermo"])
        #expect(
            try found("GEORADIUSBYMEMBER g Palermo 200 km DESC") == ["Catania", "Palermo"])
        #expect(
            try kv.ask("GEOSEARCH g FROMLONLAT 15 37 BYRADIUS 100 km WITHDIST WITHHASH")
                == .array([
                    .array([.text("Catania"), .text("56.4413"), .integer(3_479_447_370_796_909)])
                ]))
        #expect(try found("GEOSEARCH none FROMLONLAT 15 37 BYRADIUS 200 km").isEmpty)
    }

    @Test func `the map goes on where it ends`() throws {
        try kv.run("GEOADD g 179.9 10 east -179.9 10 west")
        #expect(try found("GEOSEARCH g FROMMEMBER east BYRADIUS 50 km ASC") == ["east", "west"])
    }

    /// Against a look at every member.
    @Test(.slow) func `no search leaves out a member that is in the area`() throws {
        var random = SplitMix64(seed: 7)
        func draw(_ most: Double) -> Double { Double.random(in: -most...most, using: &random) }
        for number in 0..<500 { try kv.run("GEOADD all \(draw(180)) \(draw(85)) \(number)") }
        for _ in 0..<testSize(quick: 8, full: 60) {
            let (x, y, reach) = (draw(180), draw(85), abs(draw(12_000)))
            try kv.run("GEOADD all \(x) \(y) centre")
            var near = 0
            for number in 0..<500 {
                guard case .bytes(let text) = try kv.ask("GEODIST all centre \(number) km"),
                    let distance = Double(String(decoding: text, as: UTF8.self))
                else { continue }
                near += distance <= reach ? 1 : 0
            }
            let found = try found("GEOSEARCH all FROMMEMBER centre BYRADIUS \(reach) km")
            #expect(Set(found).count == near + 1 && found.count == near + 1)
        }
    }

    @Test func `what was found can be stored, by its place or its distance`() throws {
        let search = "g FROMLONLAT 15 37 BYRADIUS 200 km"
        #expect(try kv.run("GEOSEARCHSTORE places \(search)") == .integer(2))
        #expect(try kv.ask("ZSCORE places Palermo") == kv.ask("ZSCORE g Palermo"))
        #expect(try kv.run("GEOSEARCHSTORE near \(search) COUNT 1 STOREDIST") == .integer(1))
        #expect(try kv.ask("ZCOUNT near 56.441 56.442") == .integer(1))
        #expect(try kv.run("GEOSEARCHSTORE near none FROMLONLAT 1 1 BYRADIUS 1 m") == .integer(0))
        #expect(try kv.ask("EXISTS near") == .integer(0))
    }

    @Test func `places that are none are refused, and nothing is added`() throws {
        #expect(throws: KVError("ERR invalid longitude,latitude pair 200.000000,1.000000")) {
            try KVCommand("GEOADD", "g", "1", "1", "a", "200", "1", "b")
        }
        #expect(throws: KVError.syntax) { try KVCommand("GEOADD", "g", "NX", "XX", "1", "1", "a") }
        #expect(throws: KVError.self) { try KVCommand("GEODIST", "g", "a", "b", "yards") }
    }
}
