// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

@Suite struct `Users as a part of the state` {
    private let rules = "on nopass ~a* %R~b &c +@read -get"
    private let selector = "(+set ~d)".bytes

    @Test func `they are in the hash, and in captures as they were`() throws {
        let kv = StoreBench()
        let hash = kv.store.stateHash
        #expect(try kv.run("KV.SETUSER bob \(rules)", selector) == .ok)
        #expect(kv.store.stateHash != hash)
        let other = try StoreBench(restoring: kv.captured)
        #expect(other.store.stateHash == kv.store.stateHash)
        #expect(other.captured == kv.captured)
        let texts = other.store.users.all.map { $0.text(nil) }
        #expect(
            texts == [
                "user bob on nopass ~a* %R~b resetchannels &c -@all +@read -get"
                    + " (~d resetchannels -@all +set)",
                "user default on nopass ~* &* +@all",
            ])
    }

    @Test func `rules that end in the same leave nothing behind`() throws {
        let (one, other) = (StoreBench(), StoreBench())
        try one.run("KV.SETUSER bob \(rules)", selector)
        try other.run(
            "KV.SETUSER bob +@all ~x off +get resetkeys -@all reset \(rules)", selector)
        #expect(one.captured == other.captured)
    }

    @Test(arguments: ["%RW~*", "%R~* %W~*", "(%W~* %R~* +get)"])
    func `all keys are all keys, however that is said`(rule: String) throws {
        let kv = StoreBench()
        let rules = rule.hasPrefix("(") ? [rule.bytes] : rule.words
        #expect(kv.apply(try KVCommand(["KV.SETUSER".bytes, "bob".bytes] + rules)) == .ok)
        let other = try StoreBench(restoring: kv.captured)
        #expect(try other.run("KV.SETUSER bob +set") == .ok)
        _ = try StoreBench(restoring: other.captured)
    }

    @Test func `what is no rule never gets into the log: it may have a password in it`() {
        for rule in ["on >secret ~*", "nonsense", "(on)", "#secret"] {
            #expect(throws: KVError.self) {
                try UserRules.words(from: [rule.bytes], for: "bob".bytes, nil)
            }
        }
    }

    @Test func `there is room for so many, and no more`() throws {
        let kv = StoreBench()
        let long = String(repeating: "x", count: 15_000)
        var count = 0
        while try kv.run("KV.SETUSER u\(count) ~\(long)") == .ok { count += 1 }
        #expect(count == 69)
        #expect(throws: KVError.self) { try kv.run("KV.SETUSER bob ~\(long)\(long)") }
    }

}
