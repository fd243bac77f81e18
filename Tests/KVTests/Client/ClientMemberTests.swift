// SPDX-License-Identifier: Apache-2.0

import RESP
import Testing

@testable import KVClient

@Suite struct `A client finds members that nobody has named` {
    private static let list =
        "*3\r\n*2\r\n+client\r\n+h2:6379\r\n%1\r\n+client\r\n+[::1]:6380\r\n*2\r\n+client\r\n+"

    @Test func `who is connected asks who the others are, and goes to them when it is left alone`()
    {
        var scene = ClientScene(endpoints: 1, .none, findsMembers: true)
        scene.submit("GET", "k")
        scene.connect()
        #expect(scene.sent() == ["KV.MEMBER LIST", "GET k"])
        scene.reply(Self.list, "$-1")
        #expect(scene.core.endpoints == ["m0", "h2:6379", "[::1]:6380"])
        scene.lose()
        scene.submit("GET", "k")
        #expect(scene.log.last == "connect 0 to 1")
    }

    @Test func `members that are gone make room for others, those that were named stay`() {
        var scene = ClientScene(endpoints: 1, .none, findsMembers: true)
        scene.submit("GET", "k")
        scene.connect()
        #expect(scene.sent().first == "KV.MEMBER LIST")
        scene.reply(Self.list, "$-1")
        scene.submit("GET", "k")
        #expect(scene.sent() == ["GET k"], "it knows well enough")
        scene.reply("$-1")
        scene.advance(milliseconds: 10_000)
        scene.submit("GET", "k")
        #expect(scene.sent().contains("KV.MEMBER LIST"))
        scene.reply(Self.list.replacing("h2", with: "h3"), "$-1")
        #expect(scene.core.endpoints == ["m0", "h3:6379", "[::1]:6380"])
    }

    @Test func `a server that knows nothing of members is good enough`() throws {
        var scene = ClientScene(endpoints: 1, .none, findsMembers: true)
        let call = scene.submit("GET", "k")
        scene.connect()
        #expect(scene.sent().count == 2)
        scene.reply("-ERR unknown command 'KV.MEMBER'", "$1\r\nv")
        let answer = try scene.results[call]?.get()
        #expect(answer == .bulk(Array("v".utf8)))
        #expect(scene.core.endpoints == ["m0"])
    }
}
