// SPDX-License-Identifier: Apache-2.0

import KVClient

/// Values and names read back as they were written, or the call fails.
struct RoundTripChecks {
    let client: KVClient

    private struct Patch: Codable, Equatable { var note: String?? }

    private struct Nest: Codable, Equatable { var inner: [Nest] = [] }

    /// Two forms of é, and two names that are not UTF-8.
    private let names: [[UInt8]] = [[0x65, 0xCC, 0x81], [0xC3, 0xA9], [0xFE], [0xFF]]

    func run() async throws {
        try await optionalsKeepEveryLevel()
        try await anOptionalIsStoredLikeItsValue()
        try await optionalsOfTheLastReleaseAreRead()
        try await whatCouldNotBeReadIsNotStored()
        try await hashFieldsKeepTheirBytes()
        try await otherNamesKeepTheirBytes()
        try await popsReturnBinaryKeys()
    }

    private func roundTrip<T: Codable & Equatable & Sendable>(_ values: [T], line: Int = #line)
        async throws
    {
        try await client.del(keys: ["list"])
        for value in values {
            try await client.set("value", to: value)
            expect(try await client.get("value", as: T.self), .some(value), line: line)
            try await client.hset("hash", fields: ["f": value])
            expect(try await client.hgetall("hash", as: T.self), ["f": value], line: line)
        }
        try await client.rpush("list", elements: values)
        expect(try await client.lrange("list", as: T.self), values, line: line)
    }

    private func optionalsKeepEveryLevel() async throws {
        let texts: [String?] = [nil, "", "text", "null", "\"null\"", " null", "1", "\u{feff}\0"]
        try await roundTrip(texts)
        try await roundTrip([texts])
        try await roundTrip([nil, .some(nil), "null", "a"] as [String??])
        try await roundTrip([nil, .some(nil), .some(.some(nil)), 1] as [Int???])
        let markers: [[UInt8]] = ["nil0", "nil=", "nil=null"].map { [0xFF] + $0.storedBytes }
        try await roundTrip(markers)
        try await roundTrip(
            [nil, [], [0xFF], "null".storedBytes] + markers[1...].map(Optional.some))
        try await roundTrip([nil, .some(nil), [], [1]] as [[UInt8]??])
        try await roundTrip([nil, Patch(), Patch(note: .some(nil)), Patch(note: "a")])
        for text in texts {
            try await client.set("value", to: text)
            expect(try await client.get("value", as: String.self), text)
        }
    }

    private func anOptionalIsStoredLikeItsValue() async throws {
        try await client.set("value", to: "null")
        let read = try await client.get("value", as: String.self)
        expect(try await client.setifeq("value", to: "next", expected: read), true)
        for bytes in ["null".storedBytes, [0xFF] + "nil0".storedBytes, [0xFF] + "nil=".storedBytes]
        {
            try await client.set("value", to: Optional(bytes))
            expect(try await client.get("value", as: [UInt8].self), bytes)
        }
    }

    private func optionalsOfTheLastReleaseAreRead() async throws {
        try await client.rpush("old", elements: ["null", "[1]"])
        expect(try await client.lrange("old"), ["null", "[1]"])
        expect(try await client.lrange("old", as: String?.self), ["null", "[1]"])
        expect(try await client.lrange("old", as: [Int]?.self), [nil, [1]])
        expect(
            try await client.lrange("old", as: [UInt8]?.self),
            ["null".storedBytes, "[1]".storedBytes])
        expect(try await client.lrange("old", as: [UInt8]??.self), [nil, [1]])
    }

    private func whatCouldNotBeReadIsNotStored() async throws {
        await expectError("inner nil") { try await client.set("no", to: [.some(nil)] as [Int??]) }
        let deepest = (1..<32).reduce(Nest()) { nest, _ in Nest(inner: [nest]) }
        try await roundTrip([deepest])
        await expectError("nesting deeper") { try await client.set("no", to: [deepest]) }
    }

    private func hashFieldsKeepTheirBytes() async throws {
        try await client.hset("h", pairs: [("e\u{301}", 0), ("\u{e9}", 1)])
        await expectError("fieldsAs") { try await client.hgetall("h") }
        try await client.hset("h", pairs: [(names[2], 2), (names[3], 3)])
        let pairs = try await client.hgetall("h", fieldsAs: [UInt8].self, as: Int.self)
        expect(pairs.map(\.field), names)
        expect(pairs.map(\.value), [0, 1, 2, 3])
        let scanned = try await client.hscan("h", fieldsAs: [UInt8].self).collect()
        expect(Set(scanned.map(\.field)), Set(names))
        try await client.set("json", to: #"{"e\u0301":0,"\u00e9":1}"#)
        await expectError("duplicate") { try await client.get("json", as: [String: Int].self) }
    }

    private func otherNamesKeepTheirBytes() async throws {
        try await client.flushdb()
        try await client.sadd("s", members: ["e\u{301}", "\u{e9}"])
        expect(Set(try await client.smembers("s").map(\.storedBytes)), Set(names[..<2]))
        try await client.sadd("s", members: names)
        expect(Set(try await client.spop("s", count: 4, as: [UInt8].self)), Set(names))
        for name in names { try await client.xadd(name, pairs: names.map { ($0, $0.count) }) }
        expect(Set(try await client.scan(as: [UInt8].self).collect()), Set(names))
        let entry = try await client.xrange(names[3]).first
        expect(entry?.streamBytes, names[3])
        expect(entry?.pairs.map(\.name), names)
        expect(try ["e\u{301}", "\u{e9}"].map { try entry?.value(of: $0) }, ["3", "2"])
        let id = KV.StreamID(milliseconds: 1)
        expect(try await client.xadd("x", pairs: [("a", 1)], id: id, trim: .maximumLength(0)), id)
        expect(try await client.xlen("x"), 0)

        let messages = try await client.subscribe(patterns: ["?"])
        _ = try await client.call(["PUBLISH".storedBytes, names[3], []])
        guard case .message(let message)? = try await messages.prefix(1).collect().first else {
            return fail("no message")
        }
        expect(message.channelBytes, names[3])
    }

    private func popsReturnBinaryKeys() async throws {
        let (key, bytes) = ([0xFF, 0] as [UInt8], [UInt8].self)
        try await client.rpush(key, elements: [1, 2, 3, 4])
        expect(try await client.blpop(keys: [key], keyAs: bytes)?.key, key)
        expect(try await client.brpop(keys: [key], keyAs: bytes)?.key, key)
        expect(try await client.lmpop(keys: [key], from: .left, keyAs: bytes)?.key, key)
        expect(try await client.blmpop(keys: [key], from: .left, keyAs: bytes)?.key, key)
        try await client.zadd(key, members: [("a", 1), ("b", 2)])
        expect(try await client.bzpopmin(keys: [key], keyAs: bytes)?.key, key)
        expect(try await client.bzpopmax(keys: [key], keyAs: bytes)?.key, key)
    }
}
