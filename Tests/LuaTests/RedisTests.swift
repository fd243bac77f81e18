// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import SwiftRaftLua
import Testing

@Suite(.largeStack) struct `Scripts and their store` {
    private func text(_ text: String) -> [UInt8] { Array(text.utf8) }

    @Test func `keys and arguments are there, and commands get text`() {
        let script = ScriptRun(
            "redis.call('SET', KEYS[1], ARGV[1], 'PX', 10 * 100, 0.1) return #KEYS + #ARGV",
            keys: ["k"], arguments: ["v", "w"])
        #expect(script.commands == ["SET k v PX 1000 0.10000000000000001"])
        #expect(script.reply == .integer(3))
    }

    @Test func `a command has none of the words of the one before it`() {
        let script = ScriptRun(
            "redis.call('SET', 'key', '', 'long value') redis.call('GET', 'k') redis.call('GET', ('x'):rep(20000)) redis.call('PING')"
        )
        let long = "GET " + String(repeating: "x", count: 20_000)
        #expect(script.commands == ["SET key  long value", "GET k", long, "PING"])
    }

    @Test(arguments: [
        (LuaReply.integer(5), "type(r) == 'number' and r == 5"), (.null, "r == false"),
        (.bulk([97]), "r == 'a'"), (.status([79, 75]), "r.ok == 'OK'"),
        (.array([.integer(1), .null, .bulk([98])]), "r[1] == 1 and r[2] == false and r[3] == 'b'"),
    ])
    func `a reply becomes a value`(reply: LuaReply, condition: String) {
        #expect(
            ScriptRun("local r = redis.call('x') return \(condition)") { _ in reply }.reply
                == .integer(1))
    }

    @Test(arguments: [
        ("3.99", "3"), ("-3.99", "-3"), ("true", "1"), ("false", "nil"), ("nil", "nil"),
        ("'x'", "\"x\""),
        ("{1, 2, nil, 4}", "[1 2]"), ("{ok = 'FINE'}", "+FINE"),
        ("{err = 'MY error'}", "-MY error"),
        ("redis.status_reply('A')", "+A"), ("redis.error_reply('B')", "-ERR B"),
        ("redis.error_reply('CODE B')", "-CODE B"), ("{{1}, {}}", "[[1] []]"),
        ("{double = 1.5}", ",1.5"),
        ("{map = {a = 1}}", "%[\"a\" 1]"), ("{set = {a = true}}", "~[\"a\"]"),
        ("0/0", "\(Int64.min)"),
    ])
    func `a value becomes a reply`(value: String, reply: String) {
        #expect(run("return \(value)") == reply)
    }

    @Test func `with RESP3 nothing is nothing, and truth is truth`() {
        let script = ScriptRun("redis.setresp(3) return {redis.call('x') == nil, true}") { _ in
            .null
        }
        #expect(describe(script.reply) == "[#true #true]")
        let map = ScriptRun("redis.setresp(3) return redis.call('x').map.a") { _ in
            .map([.bulk([97]), .integer(7)])
        }
        #expect(map.reply == .integer(7))
    }

    @Test func `an error of a command ends the script, unless it asks to have it`() {
        let error = LuaReply.error(text("WRONGTYPE no"))
        let ended = describe(ScriptRun("redis.call('x') return 1") { _ in error }.reply)
        #expect(
            ended.hasPrefix("-WRONGTYPE no script: ") && ended.hasSuffix(", on @user_script:1."))
        #expect(
            ScriptRun("return redis.pcall('x').err") { _ in error }.reply
                == .bulk(text("WRONGTYPE no")))
        #expect(ScriptRun("return redis.pcall('x')") { _ in error }.reply == error)
        let caught = ScriptRun("local _, e = pcall(redis.call, 'x') return e") { _ in error }
        #expect(caught.reply == .bulk(text("WRONGTYPE no")))
    }

    @Test func `commands are called from anywhere in a script`() {
        let text = """
            local t = {3, 1, 2}
            table.sort(t, function(a, b) return redis.call('LESS', a, b) == 1 end)
            local s = ('a b'):gsub('%w', function(c) return redis.call('UP', c) end)
            local co = coroutine.wrap(function() coroutine.yield(redis.call('IN')) end)
            return {table.concat(t), s, co()}
            """
        let script = ScriptRun(text) { words in
            switch words[0] {
            case "LESS": .integer(words[1] < words[2] ? 1 : 0)
            case "UP": .bulk(Array(words[1].uppercased().utf8))
            default: .integer(9)
            }
        }
        #expect(describe(script.reply) == "[\"123\" \"A B\" 9]")
    }

    @Test func `wrong arguments are told as Redis tells them`() {
        #expect(
            run("return redis.pcall()")
                == "-ERR Please specify at least one argument for this redis lib call")
        #expect(
            run("return redis.pcall({})")
                == "-ERR Lua redis lib command arguments must be strings or integers")
    }

    @Test func `a script can write to the log, and hash`() {
        let script = ScriptRun("redis.log(redis.LOG_WARNING, 'a', 5) return redis.sha1hex('')")
        #expect(script.log == ["a 5"])
        #expect(script.reply == .bulk(text("da39a3ee5e6b4b0d3255bfef95601890afd80709")))
    }

    @Test func `the first line says what a script promises`() throws {
        #expect(try LuaScript(text("return 1")).flags == nil)
        #expect(try LuaScript(text("#!lua\nreturn 1")).flags == [])
        #expect(try LuaScript(text("#!lua flags=\nreturn 1")).flags == [])
        let script = try LuaScript(text("#!lua flags=no-writes,allow-stale\nreturn 1"))
        #expect(script.flags == [.noWrites, .allowStale])
        #expect(run("#!lua\nreturn nope").contains("user_script:2: Script attempted"))
    }

    @Test(arguments: [
        ("#!lua", "Invalid script shebang"),
        ("#!python\n", "Unexpected engine in script shebang: #!python"),
        ("#!lua name=x\n", "Unknown lua shebang option: name=x"),
        ("#!lua flags=quick\n", "Unexpected flag in script shebang: quick"),
    ])
    func `a first line that says something else is refused`(text: String, reason: String) {
        #expect(run(text) == "-ERR \(reason)")
    }

    @Test func `a script is known by the hash of its text`() throws {
        #expect(
            try LuaScript(text("return 1")).digest == "e0e1f9fabfc9d4800c877a703b823ac0578ff8db")
    }
}
