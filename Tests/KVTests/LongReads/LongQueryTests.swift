// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway
@testable import KVStateMachine

struct `Queries beside writes` {
    private let scene: LongReadScene = LongReadScene()
    private static let search: String = "FT.SEARCH i * SORTBY n LIMIT 0 100"
    private static let aggregation: String =
        "FT.AGGREGATE i * GROUPBY 1 @g REDUCE SUM 1 @n AS sum SORTBY 1 @g"
    private static let timeout: String = "-TOOLARGE Timeout limit was reached"

    init() {
        _ = scene.writer.call("FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC g TAG", Self.search)
    }

    @Test(arguments: [
        [search], [aggregation],
        ["MULTI", search, "SCARD small", aggregation, "KEYS small", "EXEC"],
    ])
    func `answer from the state in which they began`(lines: [String]) {
        for line in lines { scene.reader.ask(line) }
        let expected: String = scene.reader.call()
        scene.begin(lines)
        let names: [String] = LongReadScene.names
        scene.write(["DEL small d:\(names[98])", "HSET d:\(names[99]) n 0", "HSET d:new n 5 g 1"])
        #expect(scene.reader.call() == expected && !expected.contains("-"))
    }

    @Test func `end at their TIMEOUT, also while they get no slice`() {
        scene.begin([Self.search + " TIMEOUT 500"])
        scene.harness.advance(milliseconds: 499)
        scene.step()
        #expect(scene.reader.answer == "")
        scene.harness.advance(milliseconds: 1)
        scene.harness.turn()
        #expect(scene.reader.answer.hasPrefix(Self.timeout))
    }

    @Test func `count their TIMEOUT over restarts`() {
        scene.begin([Self.search + " TIMEOUT 500"])
        scene.harness.advance(milliseconds: 300)
        scene.write(["FT.DROPINDEX i", "FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC"])
        scene.step()
        scene.harness.advance(milliseconds: 300)
        #expect(scene.reader.call().hasPrefix(Self.timeout))
    }

    @Test func `fail if they keep losing their version, and never hold up the writes`() {
        scene.harness.node.withStore { $0.search.queries.versionLimit = 1 }
        scene.begin([Self.search])
        for name in LongReadScene.names.prefix(12) {
            scene.write(["HINCRBY d:\(name) n 1"])
            scene.step()
        }
        #expect(scene.reader.answer.hasPrefix("-TRYAGAIN too much of the index changed"))
    }

    @Test func `free their memory although no entry is applied`() {
        scene.write(["HSET d:tags g " + (0..<300).map(String.init).joined(separator: ",")])
        scene.begin([Self.search])
        scene.write(["DEL d:tags"])
        _ = scene.reader.call()
        for _ in 0..<300 { scene.step() }
        #expect(!scene.harness.node.inspect { $0.search.hasGarbage })
    }

    @Test func `time out alone in a transaction`() {
        scene.begin(["MULTI", Self.search + " TIMEOUT 500", "SCARD small", "EXEC"])
        scene.step()
        scene.harness.advance(milliseconds: 500)
        let found: String = scene.reader.call()
        #expect(found.contains("*2|" + Self.timeout) && found.hasSuffix("|:2"))
    }

    @Test(arguments: [(Int64(499), "*201|"), (Int64(500), timeout)])
    func `get half a second if the client has ended its input`(wait: Int64, start: String) {
        scene.begin([Self.search])
        scene.reader.endInput()
        scene.harness.advance(milliseconds: wait)
        #expect(scene.reader.call().hasPrefix(start) && scene.reader.isClosed)
    }

    @Test(arguments: [2, 3])
    func `keep the front end's own replies in a transaction`(version: Int) {
        _ = scene.reader.call("HELLO \(version)")
        let lines: [String] = [
            "ECHO a", Self.aggregation, "GET none", "SMEMBERS small", "PING", "LLEN list",
        ]
        let expected: String = lines.map { scene.reader.call($0) }.joined(separator: "|")
        for line in ["MULTI"] + lines { _ = scene.reader.call(line) }
        #expect(scene.reader.call("EXEC") == "*6|" + expected)
    }
}
