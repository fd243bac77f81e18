// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import SwiftRaftLua
import Testing

@testable import KVStateMachine

extension StoreBench {
    /// - Parameter rest: The number of keys, the keys and the arguments.
    @discardableResult
    fileprivate func eval(
        _ text: String, _ rest: String = "0", by command: String = "EVAL"
    ) throws -> KVReply {
        apply(try KVCommand([command.bytes, text.bytes] + rest.words))
    }

    fileprivate func limit(_ steps: Int) {
        store.scripting.machine = ScriptMachine(LuaLimits(steps: steps))
    }

    /// Carries a command out in parts of so many steps.
    fileprivate func run(_ command: KVCommand, steps: Int) -> KVReply {
        let context = ApplyContext(
            index: LogIndex(1), term: Term(1), now: ClusterTime(milliseconds: now),
            version: version, steps: steps)
        var reply = store.begin(command, context)
        while reply == nil { reply = store.proceed(steps) }
        return reply ?? .null
    }
}

@Suite struct `Scripts as commands of the store` {
    let kv = StoreBench()

    @Test func `what a script returns becomes a reply as in Redis`() throws {
        #expect(
            try kv.eval("return {1, 'a', 2.9, true, false, {ok = 'fine'}, {err = 'WRONG'}, {{}}}")
                == .array([
                    .integer(1), .text("a"), .integer(2), .integer(1), .null,
                    .marked("fine".bytes, .status), .error(KVError("WRONG")),
                    .array([.array([])]),
                ]))
        #expect(try kv.eval("return nil") == .null)
        #expect(try kv.eval("return redis.status_reply('OK')") == .ok)
    }

    @Test func `what a command answers becomes a value as in Redis`() throws {
        let text = """
            return {
                redis.call('SET', KEYS[1], ARGV[1]).ok, redis.call('GET', KEYS[1]),
                tostring(redis.call('GET', 'none')), redis.call('ZADD', 'z', 1.5, 'm'),
                redis.call('ZSCORE', 'z', 'm'), redis.call('TYPE', 'z').ok,
                redis.call('ZRANGE', 'z', 0, -1, 'WITHSCORES')}
            """
        #expect(
            try kv.eval(text, "1 k v")
                == .array([
                    .text("OK"), .text("v"), .text("false"), .integer(1), .text("1.5"),
                    .text("zset"), .array([.text("m"), .text("1.5")]),
                ]))
        #expect(
            try kv.eval("redis.setresp(3) return redis.call('ZSCORE', 'z', 'm')") == .double(1.5))
    }

    @Test(arguments: [
        ("return redis.call('NONE')", "ERR Unknown Redis command called from script script: "),
        ("redis.call('GET')", "ERR Wrong number of args calling Redis command from script"),
        ("redis.call('MULTI')", "ERR This Redis command is not allowed from script"),
        ("redis.call('EVAL', '', 0)", "ERR This Redis command is not allowed from script"),
        ("redis.call('LASTSAVE')", "ERR This Redis command is not allowed from script"),
        ("redis.call('INCR', 't')", "ERR value is not an integer or out of range script: "),
        ("redis.call('LPUSH', 't', 1)", "WRONGTYPE Operation against a key holding the wrong"),
        ("x =", "ERR Error compiling script (new function): user_script:1: "),
    ])
    func `errors are in Redis' words`(text: String, message: String) throws {
        try kv.set("t", "text")
        let reply = try kv.eval(text).text ?? ""
        #expect(reply.hasPrefix(message), "\(reply)")
    }

    @Test func `the number of keys is checked at the door`() {
        #expect(throws: KVError("ERR Number of keys can't be greater than number of args")) {
            try kv.eval("return 1", "2 k")
        }
        #expect(throws: KVError("ERR Number of keys can't be negative")) {
            try kv.eval("return 1", "-1")
        }
    }

    @Test func `commands are carried out in the client's database, or the one selected`() throws {
        let text = """
            redis.call('SET', 'k', 'there') redis.call('SELECT', 0) redis.call('SET', 'k', 'here')
            """
        _ = kv.apply(try KVCommand(["EVAL".bytes, text.bytes, "0".bytes], database: 3))
        #expect(try kv.get("k") == .text("here"))
        #expect(kv.store.answer(try KVCommand("GET k".words, database: 3)) == .text("there"))
    }

    @Test
    func `time starts at the entry's, and random numbers differ each time, alike on all members`()
        throws
    {
        #expect(try kv.eval("return redis.call('TIME')") == .array([.text("1000"), .text("0")]))
        let other = StoreBench()
        _ = try other.eval("return redis.call('TIME')")
        for bench in [kv, other] {
            for number in 0..<50 { try bench.run("SADD s \(number)") }
        }
        let drawing = "return {math.random(1e9), redis.call('SRANDMEMBER', 's')}"
        let first = try kv.eval(drawing)
        #expect(try other.eval(drawing) == first)
        #expect(try kv.eval(drawing) != first)
        let different = """
            local n, seen = 0, {}
            for i = 1, 20 do
                local m = redis.call('SRANDMEMBER', 's')
                if not seen[m] then n = n + 1 seen[m] = true end
            end
            return n > 5
            """
        #expect(try kv.eval(different) == .integer(1))
    }

    @Test func `a script publishes no more than an entry could hold`() throws {
        let text = """
            local text = string.rep('x', 8000000)
            for i = 1, 20 do
                if type(redis.pcall('PUBLISH', 'c', text)) == 'table' then return i end
            end
            """
        #expect(try kv.eval(text) == .integer(9))
    }

    @Test(.slow)
    func `what a script changes is noted up to a bound, and then that all may be different`()
        throws
    {
        kv.store.news.isWatched = true
        let text = """
            local text = string.rep('x', 4000)
            for i = 1, 20000 do redis.call('SET', 'k', text .. i) end
            """
        #expect(try kv.eval(text) == .null)
        var (byteCount, databases) = (0, Set<UInt8>())
        while let changes = kv.store.news.takeChanges() {
            byteCount += changes.bytes.count
            Change.visitCollections(in: changes.bytes, withStrings: false) { database, key in
                if key == nil { databases.insert(database) }
            }
        }
        #expect(byteCount < 64 << 20)
        #expect(databases.count == KVStore.databaseCount)
    }

    @Test func `a script that may not write is refused when it does`() throws {
        let refusal = "ERR Write commands are not allowed from read-only scripts."
        for text in ["redis.call('SET', 'k', 1)", "redis.call('PUBLISH', 'c', 1)"] {
            #expect(try kv.eval(text, by: "EVAL_RO").text?.hasPrefix(refusal) == true)
            let flagged = "#!lua flags=no-writes\n" + text
            #expect(try kv.eval(flagged).text?.hasPrefix(refusal) == true)
        }
        #expect(
            try kv.eval("#!lua\nreturn 1", by: "EVAL_RO")
                == .error(
                    KVError("ERR Can not execute a script with write flag using *_ro command.")))
        #expect(try kv.eval("return redis.call('EXISTS', 'k')", by: "EVAL_RO") == .integer(0))
    }

    @Test func `up to version 15, a script that takes too long is ended, and what it wrote stays`()
        throws
    {
        kv.version = MachineVersion(15)
        let message =
            "ERR Script exceeded its step limit and was stopped. Do less work in one script"
        kv.limit(100_000)
        #expect(try kv.eval("redis.call('SET', 'k', 1) while true do end").text == message)
        #expect(try kv.get("k") == .text("1"))
        // What commands do counts, too, and what they search.
        #expect(
            try kv.eval("for i = 1, 1000 do redis.call('INCR', 'n') end return 1").text == message)
        for number in 0..<3000 { try kv.run("RPUSH l \(number)") }
        let search = "for i = 1, 50 do redis.call('LPOS', 'l', 'x') end return 1"
        #expect(try kv.eval(search).text == message)
        #expect(try kv.eval(search.replacing("'l'", with: "'none'")) == .integer(1))
        let reading = "for i = 1, 2 do redis.call('LRANGE', 'l', 0, -1) end return 1"
        #expect(try kv.eval(reading).text == message)
        #expect(try kv.eval(reading.replacing("-1", with: "99")) == .integer(1))
    }

    @Test func `the scripts of a transaction take no longer than one may`() throws {
        kv.limit(100_000)
        let script = "EVAL local\ti=0;repeat\ti=i+1;until(i>20000)return(1) 0"
        let transaction = try `Transactions as commands of the store`.transaction(
            [], [script, script, "INCR n", script])
        #expect(kv.apply(transaction).isRollback)
        kv.version = MachineVersion(15)
        let ended = KVReply.error(
            KVError(
                "ERR Script exceeded its step limit and was stopped. Do less work in one script"))
        for _ in 0..<2 {
            guard case .array(let replies) = kv.apply(transaction) else {
                return #expect(Bool(false), "no array")
            }
            #expect(replies[0] == .integer(1))
            #expect(replies[1] == ended && replies[3] == ended)
            // What others have taken is no matter to one by itself.
            #expect(try kv.eval("for i = 1, 60000 do end return 1") == .integer(1))
        }
        #expect(try kv.run("GET n") == .text("2"))
    }

    @Test(.slow, arguments: [1, 10, 300])
    func `in parts a script does what it does in one go, long commands in it included`(
        steps: Int
    ) throws {
        let text = """
            for i = 1, 1100 do redis.call('SADD', 'a', i) redis.call('SADD', 'b', i * 2) end
            redis.call('SUNIONSTORE', 'c', 'a', 'b')
            redis.call('SET', 'd', redis.call('SRANDMEMBER', 'c'))
            return {#redis.call('SINTER', 'a', 'b'), #redis.call('KEYS', '*')}
            """
        let parted = StoreBench()
        let whole = StoreBench()
        whole.index = 1
        whole.countsEntries = false
        let command = try KVCommand(["EVAL".bytes, text.bytes, "0".bytes])
        let reply = parted.run(command, steps: steps)
        #expect(reply == .array([.integer(550), .integer(4)]))
        #expect(whole.apply(command) == reply)
        #expect(parted.store.stateHash == whole.store.stateHash)

        let transaction = try `Transactions as commands of the store`.transaction(
            [], ["INCR n", "EVAL return{redis.call('INCR','n'),#redis.call('KEYS','*')} 0"])
        #expect(
            parted.run(transaction, steps: steps)
                == .array([.integer(1), .array([.integer(2), .integer(5)])]))
        parted.store._checkInvariants()
    }
}

@Suite struct `Scripts that are kept` {
    let kv = StoreBench()
    /// That of `return 1`.
    private let name = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"

    @Test func `a script is known by its name once it was sent`() throws {
        let unknown = KVReply.error(KVError("NOSCRIPT No matching script. Please use EVAL."))
        #expect(try kv.run("EVALSHA \(name) 0") == unknown)
        #expect(try kv.run("SCRIPT LOAD", "return 1".bytes) == .text(name))
        #expect(try kv.run("EVALSHA \(name.uppercased()) 0") == .integer(1))
        #expect(try kv.run("EVALSHA_RO \(name) 0") == .integer(1))
        #expect(try kv.run("SCRIPT EXISTS \(name) x") == .array([.integer(1), .integer(0)]))
        try kv.run("FLUSHALL")
        #expect(try kv.run("EVALSHA \(name) 0") == .integer(1))
        try kv.run("SCRIPT FLUSH")
        #expect(try kv.run("EVALSHA \(name) 0") == unknown)
        _ = try kv.eval("return 1")
        #expect(try kv.run("EVALSHA \(name) 0") == .integer(1))
    }

    @Test func `they are part of the state, of its hash and of snapshots`() throws {
        let other = StoreBench()
        _ = try kv.eval("return 1")
        _ = try other.eval("return 2")
        #expect(kv.store.stateHash != other.store.stateHash)
        _ = try kv.eval("return 2")
        let restored = try StoreBench(restoring: kv.captured)
        #expect(restored.captured == kv.captured)
        restored.index = kv.index
        for bench in [kv, restored] {
            #expect(try bench.run("EVALSHA \(name) 0") == .integer(1))
        }
        #expect(restored.store.stateHash == kv.store.stateHash)
        #expect(restored.captured == kv.captured)
        try kv.run("SCRIPT FLUSH")
        // As before there were any, for members that know of none.
        #expect(kv.captured[0] == 2)
    }

    @Test func `when there is no room, that goes which was used longest ago`() throws {
        kv.store.scripting.scripts = ScriptCache(limit: 2100)
        for text in ["return 1", "return 2", "return 1", "return 3"] { _ = try kv.eval(text) }
        let names = try ["return 1", "return 2", "return 3"].map { try LuaScript($0.bytes).digest }
        #expect(
            try kv.run("SCRIPT EXISTS \(names.joined(separator: " "))")
                == .array([.integer(1), .integer(0), .integer(1)]))
    }

    @Test(arguments: [
        ("SCRIPT LOAD EXISTS x", "ERR wrong number of arguments for 'script|load' command"),
        ("SCRIPT EXISTS", "ERR wrong number of arguments for 'script|exists' command"),
        ("SCRIPT FLUSH NOW", "ERR SCRIPT FLUSH only support SYNC|ASYNC option"),
        ("SCRIPT KILL", "NOTBUSY No scripts in execution right now."),
        ("SCRIPT DEBUG NO", "ERR unknown subcommand 'DEBUG'. Try SCRIPT HELP."),
    ])
    func `what SCRIPT does not know is refused`(line: String, message: String) {
        #expect(throws: KVError(message)) { try kv.run(line) }
    }

    @Test func `a text has a limit`() {
        let text = [UInt8](repeating: 32, count: 262_145)
        let refusal = KVError("TOOLARGE the script is longer than the limit of 262144 bytes")
        #expect(throws: refusal) { try kv.run("SCRIPT LOAD", text) }
        #expect(throws: refusal) { try kv.run("EVAL", text, "0".bytes) }
    }
}
