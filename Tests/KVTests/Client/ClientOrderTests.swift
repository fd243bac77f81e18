// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import SwiftRaftPlatform
import Testing

/// Runs `body` with the endpoint of a real one-member cluster.
private func withMember(_ body: @escaping @Sendable (String) async throws -> Void) async throws {
    _ = try await LoneMember.run { member in
        let (endpoint, done) = (member.client.description, Gate())
        Task {
            do { try await body(endpoint) } catch { Issue.record(error) }
            done.open()
        }
        done.wait()
    }
}

private func text(_ value: Value) -> String {
    value.elements.map { "[" + $0.map(text).joined(separator: " ") + "]" } ?? value.text ?? "nil"
}

extension KVClient {
    /// Runs commands separated by semicolons; an error is shown by its code.
    fileprivate func batch(_ script: String) async -> String {
        let commands = script.split(separator: ";").map {
            InlineArguments.split(Array($0.utf8)) ?? []
        }
        return await call(all: commands).map { result in
            switch result {
            case .success(let value): text(value)
            case .failure(.server(let message)): String(message.prefix { $0 != " " })
            case .failure(.notExecuted): "refused"
            case .failure(let error): "\(error)"
            }
        }.joined(separator: " ")
    }

    fileprivate func waitUntilOneIsBlocked() async throws {
        while try await call("INFO", "clients").text?.contains("blocked_clients:1") != true {}
    }
}

@Suite(.serialized, .timeLimit(.minutes(2))) struct `KVClient with a real member` {
    @Test func `a batch gives the replies of one Redis connection`() async throws {
        let cases = [
            ("SET a 1;GET a;INCR a;GET a", "OK 1 2 2"),
            ("SET a x;INCR a;SET a;NOSUCH;APPEND a y;GET a", "OK ERR ERR ERR 2 xy"),
            ("MULTI;INCR d;DISCARD;GET d", "OK QUEUED OK nil"),
            ("MULTI;INCR d;MULTI;INCR d;EXEC;EXEC", "OK QUEUED ERR QUEUED [1 2] ERR"),
            ("MULTI;INCR d;INCR;EXEC;GET d", "OK QUEUED ERR EXECABORT nil"),
            ("SET a 0;SELECT 1;SET a 1;SELECT 99;GET a;SELECT 0;GET a", "OK OK OK ERR 1 OK 0"),
            (
                "MULTI;SELECT 1;SET a 1;EXEC;GET a;SELECT 0;GET a",
                "OK QUEUED QUEUED [OK OK] 1 OK nil"
            ),
            ("WATCH w;SET w 1;MULTI;INCR d;EXEC;GET d", "OK OK OK QUEUED nil nil"),
            ("WATCH w;SELECT 1;SET w 1;MULTI;INCR w;EXEC", "OK OK OK OK QUEUED [2]"),
            ("WATCH w;SET w 1;UNWATCH;MULTI;INCR d;EXEC", "OK OK OK OK QUEUED [1]"),
            (
                "BLPOP q 0.01;RPUSH q 1;BLPOP q 0;MULTI;BLPOP q 0;EXEC",
                "nil 1 [q 1] OK QUEUED [nil]"
            ),
            ("SELECT 1;SET a 1;MULTI;RESET;GET a;QUIT;SET a 2", "OK OK OK RESET nil OK refused"),
            ("SUBSCRIBE a b;PING", "ERR PONG"),
            // The state would end with the batch, and later calls would run without it.
            ("INCR d;MULTI;INCR d", "refused refused refused"),
            ("WATCH w;GET w", "refused refused"),
            ("SELECT 1", "refused"),
        ]
        try await withMember { endpoint in
            try await KVClient.with(endpoints: [endpoint]) { client in
                for (script, expected) in cases {
                    _ = try await client.call("FLUSHALL")
                    #expect(await client.batch(script) == expected, "\(script)")
                }
            }
        }
    }

    @Test func `a script runs once and its error is its own, whatever the text`() async throws {
        let texts = [
            "NOSESSION x", "BUSY x", "CLUSTERDOWN no leader; not executed", "INDOUBT x",
            "NOSESSION there is no such session; not executed", "INDOUBT the session has ended",
            "REPLYGONE applied at revision 1", "ERR unknown command 'KV.ONCE'", "ACKNOWLEDGED x",
            "ERR max number of clients reached", "EXECABORT x", "LOADING x",
        ]
        let script = "redis.call('INCR', 'n') return redis.error_reply(ARGV[1])"
        try await withMember { endpoint in
            for protection in [.session, .token, .none] as [KVClient.Options.WriteProtection] {
                var options = KVClient.Options()
                options.writeProtection = protection
                try await KVClient.with(endpoints: [endpoint], options: options) { client in
                    for text in texts {
                        await #expect(throws: ClientError.server(message: text)) {
                            try await client.call("EVAL", script, "0", text)
                        }
                        let count = try await client.call("GETDEL", "n")
                        #expect(count.text == "1", "\(text)")
                    }
                }
            }
        }
    }

    @Test func `a blocking command waits, and holds no other call up`() async throws {
        try await withMember { endpoint in
            for protection in [.session, .token, .none] as [KVClient.Options.WriteProtection] {
                var options = KVClient.Options()
                (options.writeProtection, options.connections) = (protection, 1)
                try await KVClient.with(endpoints: [endpoint], options: options) { client in
                    async let popped = client.call("BLPOP", "q", "0")
                    try await client.waitUntilOneIsBlocked()
                    _ = try await client.call("RPUSH", "q", "job")
                    let element = try await popped
                    #expect(text(element) == "[q job]")

                    _ = await client.batch("DEL s;XADD s 1-1 old 1")
                    async let read = client.call("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
                    try await client.waitUntilOneIsBlocked()
                    _ = try await client.call("XADD", "s", "2-1", "new", "2")
                    let entries = try await read
                    #expect(text(entries) == "[[s [[2-1 [new 2]]]]]")
                }
            }
        }
    }

    @Test func `a retry of a pop that has waited under a number gets the same element`()
        async throws
    {
        try await withMember { endpoint in
            try await KVClient.with(endpoints: [endpoint]) { client in
                let id = try await client.call("KV.SESSION", "NEW").text ?? ""
                async let first = client.batch("SELECT 0;KV.ONCE \(id) 1 BLOCK BLPOP q 0")
                try await client.waitUntilOneIsBlocked()
                _ = try await client.call("RPUSH", "q", "a", "b")
                #expect(await first == "OK [q a]")
                #expect(await client.batch("KV.ONCE \(id) 1 BLPOP q 0;LLEN q") == "[q a] 1")
            }
        }
    }

    @Test(arguments: ["+set +get", "+set +get +multi +exec", "+@read +@write", "+@all -kv.once"])
    func `a user with few rights can load, in order`(rights: String) async throws {
        try await withMember { endpoint in
            try await KVClient.with(endpoints: [endpoint]) { admin in
                #expect(await admin.batch("ACL SETUSER ann on >p ~* \(rights)") == "OK")
                try await KVClient.with(endpoints: ["redis://ann:p@\(endpoint)"]) { client in
                    let replies = await client.batch("SET a 1;GET a;SET a 2;SET b 3;GET a;GET b")
                    #expect(replies == "OK 1 OK OK 2 3")
                }
            }
        }
    }
}
