// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

@Suite struct `An expression of an aggregation` {
    private func value(_ text: String, version: MachineVersion = 16) throws -> String {
        let kv = StoreBench()
        kv.version = version
        try kv.run("FT.CREATE i SCHEMA n NUMERIC")
        try kv.run("HSET d n 1")
        let reply = StoreBench.show(
            try kv.run("FT.AGGREGATE i * APPLY", text.bytes, "AS".bytes, "x".bytes))
        return reply.hasPrefix("(1 (x ") ? String(reply.dropFirst(6).dropLast(2)) : reply
    }

    @Test(arguments: [
        ("2^3^2", "512"), ("!2 == 1", "1"), ("!0 && 0", "0"), ("case(0, 1, 2)", "2"),
        ("log2(8)", "3"),
        ("substr('hello', -4, -1)", "ell"), ("substr('hello', 1, inf)", "ello"),
        ("format('%s%%%s', 1, 'a')", "1%a"), ("split(' a,,b , ')", "(a b)"),
        ("contains('aabaabaa', 'aabaa')", "2"), ("geodistance('0,0', 0, 1)", "111226.3"),
        ("timefmt(1709210096)", "2024-02-29T12:34:56Z"),
        ("timefmt(-1, '%c')", "Wed Dec 31 23:59:59 1969"),
        ("parsetime('29 feb 24 12:34:56 PM', '%d %B %y %r')", "1709210096"),
        ("month(1709210096)", "1706745600"), ("dayofyear(1735689599)", "365"),
        ("year(1735689600)", "2025"),
        ("exists(year(inf)) + exists(parsetime('13', '%m'))", "0"),
    ])
    func `has the operators and functions of RediSearch`(text: String, expected: String) throws {
        #expect(try value(text) == expected)
    }

    @Test func `refuses a format that it does not know`() throws {
        #expect(try value("timefmt(0, '%Q')").contains("'%Q' is not supported"))
        #expect(try value("format('%s')").contains("needs a value"))
    }

    @Test func `keeps its operators and functions in machine version 15`() throws {
        #expect(try value("2^3^2", version: 15) == "64")
        #expect(try value("!2 == 1", version: 15) == "0")
        #expect(try value("year(0)", version: 15).contains("'year' is not supported"))
    }
}
