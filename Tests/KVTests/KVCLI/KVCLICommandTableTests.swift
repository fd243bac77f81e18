// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import SwiftRaftLineEditor
import Testing

@testable import kvcli

@Suite struct `kvcli's knowledge of commands` {
    @Test(arguments: [
        ("get", " key"), ("get ", "key"), ("get k", ""), ("get k x", ""), ("GET k ", ""),
        ("expire k 1", " [NX | XX | GT | LT]"), ("expire k 1 nx", ""),
        ("hset h f", " value [field value ...]"), ("hset h f v ", "[field value ...]"),
        ("hset h f v g", " value [field value ...]"),
        ("getex k ex ", "seconds"), ("scan 0 count 5 ", "[MATCH pattern] [TYPE type]"),
        (
            "xadd s maxlen ~ ",
            "threshold [LIMIT count] [NOMKSTREAM] [KEEPREF|DELREF|ACKED] [IDMPAUTO producer | IDMP producer idempotent-id]"
                + " *|id field value [field value ...]"
        ),
        ("xadd s * ", "field value [field value ...]"), ("lmpop 1 k left", " [COUNT count]"),
        ("geodist k a b", " [M|KM|FT|MI]"), ("xinfo ", "STREAM|GROUPS|CONSUMERS"),
        ("xinfo groups", " key"),
        (
            "set k \"a b\" ex",
            " seconds [NX | XX | IFEQ value | IFNE value | IFDEQ digest | IFDNE digest] [GET]"
        ),
        ("set k \"a ", ""),
        ("nothing", ""), ("", ""), ("get a\nstrlen ", "key"), ("snapshot save ", "FILE"),
    ]) func `what may follow is hinted at`(text: String, hint: String) {
        #expect(CommandTable.all.hint(for: text) == hint)
    }

    @Test(arguments: [
        ("strl", "en ", []), ("STRL", "EN ", []), ("hincr", "by", []),
        ("hincrby", "", ["HINCRBY", "HINCRBYFLOAT"]),
        ("xgroup de", "", ["DELCONSUMER", "DESTROY"]),
        ("xgroup del", "consumer ", []), ("XGROUP CREATEC", "ONSUMER ", []),
        ("endpoint st", "atus ", []),
        ("get", "", ["GET", "GETBIT", "GETDEL", "GETEX", "GETRANGE", "GETSET"]),
    ]) func `names are completed as far as they are certain`(
        text: String, added: String, choices: [String]
    ) {
        #expect(CommandTable.all.completion(of: text) == .init(text: added, choices: choices))
    }

    @Test func `nothing is made up`() {
        for text in ["nothing", "get k", "get k ", "set \"a"] {
            #expect(CommandTable.all.completion(of: text) == nil, "\(text)")
        }
        #expect(CommandTable.all.help(for: ["nothing"]) == nil)
    }

    @Test func `help tells how a command is written and what it does, in 80 columns`() throws {
        let set = try #require(CommandTable.all.help(for: ["set"]))
        #expect(set.hasPrefix("  SET key value [NX | XX | IFEQ value"))
        #expect(set.contains("Set the value of a key"))
        #expect(
            try #require(CommandTable.all.help(for: ["xgroup", "create"])).contains("MKSTREAM"))
        for spec in CommandSpec.all where spec.isListed {
            let text = try #require(CommandTable.all.help(for: ["\(spec.name)"]))
            #expect(text.split(separator: "\n").allSatisfy { $0.count <= 80 }, "\(spec.name)")
        }
        #expect(CommandTable.all.help(for: ["@scripting"])?.hasPrefix("EVAL ") == true)
        #expect(CommandTable.all.help(for: ["@nothing"]) == nil)
        #expect(Help.text.split(separator: "\n").allSatisfy { $0.count <= 80 })
    }
}
