// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

@Suite("Large strings in transactions across groups")
struct LargeStringTransactionTests {
    /// Only debug builds count work.
    @Test(
        .enabled(if: WorkProbe.measure { assert(WorkProbe.note()) } > 0), arguments: [false, true])
    func `an append costs far less than the string`(isScript: Bool) throws {
        let bench = try TransactionBench(.none)
        try bench.one("SETRANGE a 1000000 x")
        try bench.one("APPEND a x")
        let command: KVCommand =
            try isScript
            ? .script("redis.call('APPEND', 'a', 'yz') redis.call('INCR', 'b')", keys: "a b")
            : .multi("APPEND a yz", "INCR b")
        let work = WorkProbe.measure { #expect(throws: Never.self) { try bench.run(command) } }
        #expect(work < 200_000)
        #expect(try bench.one("GETRANGE a -4 -1") == .text("xxyz"))
        bench.check()
    }

    static let writes = [
        "APPEND a more;SETRANGE a 5 new;PERSIST a", "SETBIT a 9 1;SET a short;APPEND a x",
        "APPEND a x;RENAME a {a}other;RPUSH a x", "STRLEN a", "SETRANGE a 90000 x;PEXPIRE a 0",
    ]

    /// A follower that writes a snapshot or has cold values copies the string, while the leader borrows it.
    @Test(arguments: quickSample(writes), [false, true])
    func `a script's writes are all kept or all undone`(writes: String, fails: Bool) throws {
        for (disturbance, isCold) in [(GroupBench.Disturbance.capture, false), (.none, true)] {
            let (bench, single) = (try TransactionBench(disturbance, isCold: isCold), StoreBench())
            single.now = bench.now
            for line in ["SETRANGE a 40000 x", "EXPIRE a 9000"] {
                try bench.one(line)
                try single.run(line)
            }
            let before = bench["a"].contents()
            let lines = writes.split(separator: ";").map(String.init)
            let calls = (lines + [fails ? "INCR c" : "INCR b"]).map {
                "redis.call('\($0.replacing(" ", with: "', '"))')"
            }
            let reply = try bench.run(.script(calls.joined(separator: " "), keys: "a b"))
            #expect(reply.isError == fails)
            if fails || lines == ["STRLEN a"] {
                let isSame = bench["a"].contents() == before
                #expect(isSame)
            } else {
                for line in lines { try single.run(line) }
            }
            for line in ["DUMP a", "DUMP {a}other", "TTL a"] {
                let isSame = try bench.one(line) == single.run(line)
                #expect(isSame, "\(line)")
            }
            bench.check()
        }
    }
}
