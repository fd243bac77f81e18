// SPDX-License-Identifier: Apache-2.0

import KVClient

/// How values are stored, and what happens to those that cannot be converted.
struct ValueChecks {
    let client: KVClient

    private struct Order: Codable, Equatable {
        enum State: Codable, Equatable { case open, shipped(code: String) }
        var state = State.shipped(code: "é\"\n😀")
        var note: String?
        var prices: [Double?] = [1, 0.1, nil, 1e30]
        var counts: [String: UInt64] = ["b": .max, "a": 0]
        var isPaid = true
    }

    private struct Tree: Codable {
        var children: [Tree] = []
    }

    func run() async throws {
        try await valuesAreStoredAsOtherLanguagesExpect()
        try await jsonOfOtherLanguagesIsDecoded()
        try await conversionErrorsSayWhetherTheCommandRan()
        try await commandsOfTheFirstReleaseKeepWorking()
    }

    private func valuesAreStoredAsOtherLanguagesExpect() async throws {
        try await client.set("order", to: Order())
        let text =
            #"{"counts":{"a":0,"b":18446744073709551615},"isPaid":true,"#
            + #""prices":[1,0.1,null,1e+30],"state":{"shipped":{"code":"é\"\n😀"}}}"#
        expect(try await client.get("order", as: String.self), text)
        expect(try await client.get("order", as: Order.self), Order())
        try await client.rpush(
            "l", elements: ["text", -5, 2.0, false, [Int](), [UInt8]([65]), Int8(7)])
        expect(try await client.lrange("l"), ["text", "-5", "2", "false", "[]", "A", "7"])
        try await client.set([255] as [UInt8], to: [0, 255] as [UInt8])
        expect(try await client.get([255] as [UInt8]), [0, 255])
    }

    private func jsonOfOtherLanguagesIsDecoded() async throws {
        try await client.set(
            "a", to: #" { "name": "\ud83d\ude00", "more": [-1.5E-3], "id": 3.0 } "#)
        expect(try await client.get("a", as: Job.self), Job(id: 3, name: "😀"))
        for bad in ["", "1.5", "128", "01", "1.", "1e", "\"1\"", "1 2", "null"] {
            try await client.set("a", to: bad)
            await expectError("DECODE GET") { try await client.get("a", as: Int8.self) }
        }
        try await client.set("a", to: String(repeating: "[", count: 100_000))
        await expectError("nesting deeper") { try await client.get("a", as: Tree.self) }
    }

    private func conversionErrorsSayWhetherTheCommandRan() async throws {
        try await client.rpush("bad", elements: [#"{"id":1}"#, [UInt8]([255])])
        let read = await expectError("name") {
            try await client.lindex("bad", index: 0, as: Job.self)
        }
        expect((read as? ClientError)?.mayHaveTakenEffect, false)
        let pop = await expectError(#"{\"id\":1}"#) { try await client.lpop("bad", as: Job.self) }
        expect((pop as? ClientError)?.mayHaveTakenEffect, true)
        await expectError("invalid UTF-8") { try await client.lrange("bad") }
        await expectError("not executed: cannot encode") {
            try await client.set("nan", to: Double.nan)
        }
        let deep = (0..<100).reduce(Tree()) { tree, _ in Tree(children: [tree]) }
        await expectError("nesting deeper") { try await client.set("nan", to: deep) }
        expect(try await client.exists(keys: ["nan"]), 0)
    }

    private func commandsOfTheFirstReleaseKeepWorking() async throws {
        try await client.set(all: [("x", "1"), ("y", "2")])
        expect(try await client.increment("x", by: 2), 3)
        expect(try await client.append("0", to: "x"), 2)
        expect(try await client.get(all: ["x", "none"]), [Array("30".utf8), nil])
        expect(try await client.expire("x", after: .seconds(500)), true)
        expect(try await client.timeToLive(of: "x").isNear(500), true)
        expect(try await client.persist("x"), true)
        expect(try await client.countExisting("x", "y", "none"), 2)
        expect(try await client.delete("x", "y"), 2)
        expect(try await client.delete(), 0)
        try await client.set("x", to: [1, 2])
        expect(try await client.get("x"), [1, 2])
    }
}
