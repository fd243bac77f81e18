// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import Testing

@testable import KVGateway

@Suite struct `The syntax in the command table` {
    private func leastCount(_ parts: [CommandSyntax.Part]) -> Int {
        parts.reduce(0) { sum, part in
            switch part {
            case .ellipsis, .choice(_, isOptional: true): sum
            case .word: sum + 1
            case .choice(let choices, isOptional: false): sum + (choices.map(leastCount).min() ?? 0)
            }
        }
    }

    @Test func `agrees with the arity of every command and subcommand`() {
        for spec in CommandSpec.all where spec.isListed {
            for form in spec.forms {
                let least = form.name.count + leastCount(form.syntax.parts)
                let described = CommandDescription.named(form.name.joined(separator: "|"))
                if let described {
                    #expect(least == abs(described.arity), "\(form.usage)")
                } else {
                    #expect(form.name.count == 2 && least >= abs(spec.arity), "\(form.usage)")
                }
            }
        }
    }

    /// Renders an entry of COMMAND DOCS compactly: `token:name(arguments)`, with ? and * for its flags.
    private func text(_ value: Value) -> String {
        guard case .map(let entries) = value else { return "no map" }
        let fields = Dictionary(uniqueKeysWithValues: entries.map { ($0.key.text ?? "", $0.value) })
        let type = fields["type"]?.text
        let inner = (fields["arguments"]?.elements ?? []).map(text)
            .joined(separator: type == "oneof" ? "|" : " ")
        if type == nil { return inner }
        let body =
            type == "string" ? fields["name"]?.text : type == "pure-token" ? nil : "(\(inner))"
        let flags = (fields["flags"]?.elements ?? []).map { $0.text == "optional" ? "?" : "*" }
        return [fields["token"]?.text, body].compactMap(\.self).joined(separator: ":")
            + flags.joined()
    }

    private func documentation(of spec: CommandSpec) throws -> Value {
        var bytes: [UInt8] = []
        ReplyWriter(version: .resp3).append(documentationOf: spec, to: &bytes)
        var parser = ReplyParser()
        parser.append(bytes)
        #expect(try parser.next()?.text == "\(spec.name)")
        let entry = try #require(try parser.next())
        #expect(parser.bufferedBytes == 0)
        return entry
    }

    @Test(arguments: [
        ("dbsize", ""), ("del", "key*"), ("hset", "key (field value)*"),
        ("expire", "key seconds (NX|XX|GT|LT)?"),
        ("scan", "cursor MATCH:pattern? COUNT:count? TYPE:type?"),
        ("xread", "COUNT:count? BLOCK:milliseconds? STREAMS:key* id*"),
        ("zunion", "key-count key* WEIGHTS:weight*? AGGREGATE:(SUM|MIN|MAX|COUNT)? WITHSCORES?"),
        ("sort_ro", "key BY:pattern? (LIMIT:offset count)? GET:pattern?** (ASC|DESC)? ALPHA?"),
    ]) func `gives COMMAND DOCS its arguments`(name: String, expected: String) throws {
        let spec = try #require(CommandID(named: Array(name.utf8))).spec
        #expect(text(try documentation(of: spec)) == expected)
    }

    @Test func `gives COMMAND DOCS a well-formed entry for every command and subcommand`() throws {
        for spec in CommandSpec.all where spec.isListed {
            guard case .map(let fields) = try documentation(of: spec) else {
                Issue.record("\(spec.name) has no map")
                continue
            }
            var names: [String?] = []
            if case .map(let all)? = fields.first(where: { $0.key.text == "subcommands" })?.value {
                names = all.map(\.key.text)
            }
            let expected = spec.forms.filter { $0.name.count > 1 }
            #expect(names == expected.map { $0.name.joined(separator: "|").lowercased() })
        }
    }
}
