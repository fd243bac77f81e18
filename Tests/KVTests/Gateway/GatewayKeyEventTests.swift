// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Testing

@testable import KVGateway
@testable import Raft

@Suite struct `Keyspace notifications` {
    let harness = GatewayHarness()
    let client: GatewayHarness.Client
    let listener: GatewayHarness.Client

    init() {
        client = harness.connect()
        listener = harness.connect()
    }

    /// What the listener has been told, without the channels' beginnings and the pattern.
    private func heard(after commands: String...) -> [String] {
        for command in commands { _ = client.call(command) }
        harness.run()
        let words = listener.answer.split(separator: "|").filter { !"*$".contains($0.first ?? "*") }
        return words.split { $0 == "pmessage" }.map { message in
            message.dropFirst().joined(separator: " ")
                .replacing("__keyspace@0__:", with: "").replacing("__keyevent@0__:", with: "")
        }
    }

    @Test func `who names their channels is told what becomes of keys, in Redis' words`() {
        _ = listener.call("PSUBSCRIBE __keyevent@0__:*")
        #expect(
            heard(after: "SET k 1", "INCR k", "EXPIRE k 100") == ["set k", "incrby k", "expire k"])
        #expect(heard(after: "SETEX k 100 1", "GETDEL k") == ["set k", "expire k", "del k"])
        #expect(heard(after: "RPUSH l a b", "BLPOP l 0") == ["rpush l", "lpop l"])
        #expect(heard(after: "LPOP l", "DEL l") == ["lpop l", "del l"])
        #expect(heard(after: "HMSET h a 1", "HINCRBY h a 1") == ["hset h", "hincrby h"])
        #expect(
            heard(after: "RENAME h i", "COPY i j") == ["rename_from h", "rename_to i", "copy_to j"])
        #expect(
            heard(after: "ZADD z 1 a", "ZINCRBY z 1 a", "SADD s a") == [
                "zadd z", "zincr z", "sadd s",
            ])
        #expect(heard(after: "SADD t a b c", "SPOP t 2") == ["sadd t", "spop t"])
        #expect(heard(after: "GET k", "DEL none", "SREM s none").isEmpty)
        #expect(
            heard(
                after: "JSON.MSET d $ [1] e $ 2", "JSON.ARRPOP d", "JSON.ARRPOP d", "JSON.FORGET d")
                == [
                    "json.mset d", "json.mset e", "json.arrpop d", "json.del d",
                ])
    }

    @Test(arguments: [
        ("SET k 2 KEEPTTL", "overwritten k,set k"),
        ("SET l 1", "overwritten l,type_changed l,set l"),
        ("INCREX k BYFLOAT 1 PERSIST", "incrbyfloat k,persist k"),
        ("GEOADD g 1 1 a", "new g,zadd g"), ("ZADD z INCR 1 a", "zincr z"),
        ("ZMPOP 1 z MAX", "zpopmax z,del z"), ("LMPOP 1 l RIGHT", "rpop l,del l"),
        ("LMOVE l m LEFT RIGHT", "new m,rpush m,lpop l,del l"), ("LTRIM l 0 -1", "ltrim l"),
        ("ZUNIONSTORE k 1 z", "overwritten k,type_changed k,zunionstore k"),
        ("XADD s MAXLEN 1 2 a b", "xadd s,xtrim s"), ("XADD s MAXLEN 2 2 a b", "xadd s"),
        ("XGROUP DESTROY s g", "xgroup-destroy s"),
        ("XREADGROUP GROUP g c STREAMS s >", "xgroup-createconsumer s"),
    ])
    func `events depend on what a command has done`(command: String, events: String) {
        harness.node.applier.versions.machine = harness.machineVersion
        _ = client.call(
            "CONFIG SET notify-keyspace-events EAnoc", "SET k 1 EX 99", "RPUSH l a", "ZADD z 1 a",
            "XADD s 1 a b", "XGROUP CREATE s g 0")
        _ = listener.call("PSUBSCRIBE __keyevent@0__:*")
        #expect(heard(after: command).joined(separator: ",") == events)
    }

    @Test
    func
        `equal writes in one entry have an event each, and do not shift the revisions of watchers`()
    {
        let watcher = harness.connect()
        _ = (watcher.call("KV.WATCH PREFIX k"), listener.call("PSUBSCRIBE __keyevent@0__:*"))
        _ = client.call("SET k 1", "SET k 1", "SET k2 1")
        #expect(heard() == ["set k", "set k", "set k2"])
        let changes: String = watcher.answer
        #expect(changes.contains("k2") && changes.contains(".2") && !changes.contains(".3"))
    }

    @Test func `TTLs of hash fields have the events of Redis`() throws {
        let kv = StoreBench()
        kv.store.news.isWatched = true
        func events(_ line: String) throws -> [String] {
            try kv.run(line)
            var names: [String] = []
            Change.visit(kv.store.news.takeChanges()?.bytes ?? []) {
                names += $0.events.map(\.name)
            }
            return names
        }
        #expect(try events("HSETEX h EX 99 FIELDS 2 a 1 b 2") == ["new", "hset", "hexpire"])
        #expect(try events("HSETEX h KEEPTTL FIELDS 1 a 2") == ["hset"])
        #expect(try events("HGETEX h PERSIST FIELDS 1 a") == ["hpersist"])
        #expect(try events("HPERSIST h FIELDS 1 a").isEmpty)
        #expect(try events("HEXPIREAT h 9999999999 FIELDS 1 a") == ["hexpire"])
        #expect(try events("HEXPIRE h 0 FIELDS 1 a") == ["hdel"])
        #expect(try events("HGETDEL h FIELDS 1 b") == ["hdel", "del"])
        _ = try events("HSETEX h PX 1 FIELDS 1 a 1")
        _ = try events("HSETEX h PX 2 FIELDS 1 b 1")
        for expected in [["hexpired"], ["hexpired", "del"]] {
            kv.now += 1
            #expect(try events("DBSIZE") == expected)
        }
    }

    @Test func `what transactions and scripts do is told command by command, once`() {
        _ = listener.call("PSUBSCRIBE __keyevent@0__:*")
        #expect(heard(after: "MULTI", "SET a 1", "SADD b 1", "EXEC") == ["set a", "sadd b"])
        #expect(
            heard(after: #"EVAL "redis.call('set', KEYS[1], 1); redis.call('del', KEYS[1])" 1 c"#)
                == ["set c", "del c"])
    }

    @Test func `a channel tells of one key`() {
        _ = listener.call("SUBSCRIBE __keyspace@0__:k")
        _ = client.call("SET other 1", "SET k 1")
        harness.run()
        #expect(listener.answer == "*3|$7|message|$16|__keyspace@0__:k|$3|set")
    }

    @Test func `until they are asked for, only those hear of them who name them`() {
        _ = listener.call("PSUBSCRIBE ?*")
        #expect(heard(after: "SET k 1").isEmpty)
        #expect(client.call("CONFIG SET notify-keyspace-events KEl") == "+OK")
        #expect(heard(after: "SET k 2", "LPUSH l a") == ["l lpush", "lpush l"])
        #expect(client.call(#"CONFIG SET notify-keyspace-events """#) == "+OK")
        _ = listener.call("PSUBSCRIBE __key*")
        #expect(heard(after: "SET k 3").isEmpty)
    }

    @Test(arguments: [
        ("gKE", "gKE"), ("KA", "AK"), ("$lshzxeKE", "$lshzxeKE"), ("Ex", "xE"), ("", ""),
    ])
    func `they are named as in Redis`(given: String, shown: String) {
        #expect(KeyEvents(Array(given.utf8))?.text == shown)
        #expect(KeyEvents(Array("Kq".utf8)) == nil)
    }
}
