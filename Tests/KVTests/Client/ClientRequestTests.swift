// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import Testing

@testable import KVClient

private func command(_ line: String) -> Command {
    line.split(separator: " ").map { Array($0.utf8) }
}

extension ClientScene {
    /// A scene whose first request has connected and opened session 7.
    fileprivate init(_ request: ClientRequest, isExclusive: Bool = false) {
        self.init { $0.isExclusive = isExclusive }
        core.submit(100, request, timeout: nil, at: now)
        advance(milliseconds: 0)
        #expect(sentNext() == ["KV.SESSION NEW TTL 60"])
        reply(":7")
    }

    fileprivate var isUnknown: Bool {
        if case .failure(.outcomeUnknown) = results[100] { true } else { false }
    }
}

@Suite struct `Client requests` {
    @Test func `the client's lists of commands agree with the server's command table`() {
        for entry in CommandID.all where entry.spec.isListed {
            let kind = CommandKind(of: command(entry.name + " subcommand"))
            switch entry.spec.kind {
            case .read: #expect(kind == .read, "\(entry.name)")
            case .write: #expect(kind == (entry.isScript ? .script : .write), "\(entry.name)")
            case .transaction: #expect(kind == .other)
            case .gateway:
                let isQuery = kind == .query && !entry.spec.flags.contains(.write)
                #expect(isQuery || kind == .other, "\(entry.name)")
            }
            let blocks = ["1 1 1", "BLOCK 1 STREAMS s 0"].contains {
                BlockingCommand(command("\(entry.name) \($0)")) != nil
            }
            // WAIT and WAITAOF block too, but not for data, so the client does not resend them.
            let waitsForData = entry.spec.flags.contains(.blocking) && entry.spec.kind != .gateway
            #expect(blocks == waitsForData, "\(entry.name)")
        }
    }

    @Test(arguments: [
        "ACL SETUSER ann on", "acl deluser ann", "CONFIG SET maxmemory 1", "SENTINEL FAILOVER kvd",
        "CLIENT KILL ID 1", "CLIENT UNBLOCK 1", "KV.MEMBER REMOVE 2", "CLUSTER FAILOVER",
        "GEORADIUS k 0 0 1 km STORE d",
    ])
    func `a change without a stamp that gets no reply has an unknown outcome`(line: String) {
        var scene = ClientScene { $0.isExclusive = true }
        scene.core.submit(100, command(line), timeout: .seconds(2), at: 0)
        #expect(scene.sentNext() == [line])
        scene.advance(milliseconds: 2000)
        #expect(scene.isUnknown)
    }

    @Test func `a transaction is sent again as a whole, under the same number`() {
        var scene = ClientScene(ClientRequest(transaction: [command("INCR a"), command("GET a")]))
        let first = scene.sent()
        #expect(first == ["MULTI", "INCR a", "GET a", "KV.ONCE 7 1 EXEC"])
        scene.reply("+OK", "+QUEUED")
        scene.lose()
        #expect(scene.sentNext() == first)
        scene.reply("+OK", "+QUEUED", "+QUEUED", "*2\r\n:1\r\n:1")
        #expect((try? scene.results[100]?.get())?.elements?.count == 4)
    }

    @Test func `an aborted retry does not show that the first attempt was aborted`() {
        var scene = ClientScene(ClientRequest(transaction: [command("INCR a")]))
        _ = scene.sent()
        scene.lose()
        _ = scene.sentNext()
        scene.reply("+OK", "-OOM no memory; not executed", "-EXECABORT discarded")
        #expect(scene.isUnknown)
    }

    @Test func `a connection that may be left in a transaction is replaced`() {
        var scene = ClientScene(ClientRequest(transaction: [command("INCR a")]))
        _ = scene.sent()
        scene.reply("+OK", "+QUEUED", "-NOPERM no permissions to run the 'kv.once' command")
        #expect(scene.log.suffix(2) == ["close 0", "connect 0 to 0"])
        #expect(scene.sentNext() == ["MULTI", "INCR a", "EXEC"])
    }

    @Test(arguments: [
        "NOSESSION x; not executed", "BUSY x; not executed", "INDOUBT x", "REPLYGONE x",
        "ERR unknown command 'KV.ONCE'", "NOPERM to run the 'kv.once' command",
    ])
    func `a script outside a transaction keeps its number, whatever error it returns`(text: String)
    {
        var scene = ClientScene(ClientRequest(command("EVAL s 0")))
        for _ in 0..<3 where scene.results[100] == nil {
            #expect(scene.sentNext() == ["KV.ONCE 7 1 EVAL s 0"])
            scene.reply("-" + text)
        }
        scene.advance(milliseconds: 60_000)
        #expect(scene.isUnknown)
    }

    @Test func `a blocking pop outlasts the client's patience, and its retry does not wait`() throws
    {
        let pop = try #require(BlockingCommand(command("BLPOP q 0")))
        var scene = ClientScene(ClientRequest(pop, waiting: 10_000), isExclusive: true)
        #expect(scene.sent() == ["KV.ONCE 7 1 BLOCK BLPOP q 10"])
        scene.advance(milliseconds: 9500)
        #expect(scene.log == ["connect 0 to 0"])
        scene.lose()
        #expect(scene.sentNext() == ["KV.ONCE 7 1 BLPOP q 0.500"])
    }

    @Test func `a member too old to wait under a number gets the pop as it is`() throws {
        let pop = try #require(BlockingCommand(command("BLPOP q 3")))
        var scene = ClientScene(ClientRequest(pop, waiting: 3000), isExclusive: true)
        _ = scene.sent()
        scene.reply("-ERR unknown command 'BLOCK', with args beginning with: 'BLPOP'")
        #expect(scene.sent() == ["BLPOP q 3"])
    }

    @Test func `a cancelled wait closes its connection, so that it takes no element`() throws {
        let pop = try #require(BlockingCommand(command("BLPOP q 0")))
        var scene = ClientScene(ClientRequest(pop, waiting: 10_000), isExclusive: true)
        scene.cancel(100)
        #expect(scene.log.last == "close 0")
    }

    @Test func `a new connection gets the old one's settings, and nothing else until they hold`() {
        var scene = ClientScene(.none) { $0.isExclusive = true }
        for (name, argument, reply) in [
            ("AUTH", "secret", "+OK"), ("SELECT", "1", "+OK"), ("SELECT", "2", "+OK"),
            ("SELECT", "99", "-ERR DB index is out of range"),
        ] {
            scene.submit(name, argument)
            _ = scene.sentNext()
            scene.reply(reply)
        }
        scene.lose()
        let flush = scene.submit("FLUSHDB")
        #expect(scene.sentNext() == ["AUTH secret", "SELECT 2"])
        scene.reply("+OK", "-NOPERM select")
        #expect(scene.sent() == [])
        guard case .failure(.server) = scene.results[flush] else {
            Issue.record("\(scene.results)")
            return
        }
    }
}

@Suite struct `Client endpoints` {
    @Test(arguments: [
        ("a:1,b:2", "a:1 b:2"), (" a:1 , b:2 ,\r\n", "a:1 b:2"), ("a:1 b:2", "a:1 b:2"),
        ("a;b", "a:6379 b:6379"), ("\"a:1,,b:2\"", "a:1 b:2"), ("[::1]", "[::1]:6379"),
        ("redis://a:1/0,REDIS://b/", "a:1 b:6379"), ("rediss://[::1]:7", "[::1]:7"),
    ])
    func `are read as people write them`(text: String, expected: String) throws {
        let list = try EndpointList(parsing: [text])
        #expect(list.addresses.joined(separator: " ") == expected)
        #expect(list.usesTLS == text.hasPrefix("rediss"))
    }

    @Test func `a URL brings its login and TLS`() throws {
        var options = KVClient.Options()
        let list = try EndpointList(parsing: ["rediss://ann:p%40ss@a", "b:1"])
        try list.configure(&options)
        #expect(options.user == "ann" && options.password == Array("p@ss".utf8))
        #expect(options.tls != nil)
        options.password = Array("other".utf8)
        #expect(throws: EndpointList.Invalid.self) { try list.configure(&options) }
    }

    @Test(arguments: [
        (" , ", "no endpoint"), ("6379", "no host"), ("a 6379", "no host"), ("a:x", "port"),
        ("http://a:1", "redis://HOST"), ("redis://a/16", "0 to 15"),
        ("redis://a?db=2", "/DATABASE"), ("redis://a/1,redis://b/2", "same database"),
        ("redis://a,rediss://b", "mix"), ("::1", "brackets"),
        ("redis://u:sec,ret@a", "percent-encoded"), ("redis://:sec@a,redis://:ret@b", "same login"),
    ])
    func `what is ambiguous is refused with its cause, and without the password`(
        text: String, cause: String
    ) {
        let error = #expect(throws: EndpointList.Invalid.self) { try EndpointList(parsing: [text]) }
        #expect(error?.reason.contains(cause) == true)
        #expect(error?.reason.contains("sec") == false)
    }
}
