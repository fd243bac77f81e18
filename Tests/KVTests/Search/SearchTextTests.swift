// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVStateMachine
@testable import SwiftRaftSearch

@Suite struct `Text in an index` {
    private func finds(_ query: String, in text: String) throws -> Bool {
        let kv = StoreBench()
        try kv.run("FT.CREATE i SCHEMA t TEXT t AS g TAG")
        try kv.run("HSET d t", text.bytes)
        let options = "NOCONTENT DIALECT 2 PARAMS 2 p".words + [text.bytes]
        let reply = StoreBench.show(
            kv.apply(try KVCommand("FT.SEARCH i".words + [query.bytes] + options)))
        #expect(reply == "(0)" || reply == "(1 d)")
        return reply == "(1 d)"
    }

    @Test(arguments: [
        ("việt", "VIỆT"), ("өскемен", "Өскемен"), ("STRASSE", "Straße"), ("οδος", "ΟΔΟΣ"),
        ("istanbul", "İstanbul"), ("𐐨", "𐐀"), ("file", "ﬁle"), ("@g:{việt nam}", "VIỆT NAM"),
        ("việt", "VIE\u{302}\u{323}T"), ("한", "\u{1112}\u{1161}\u{11AB}"), ("ӨС*", "өскемен"),
        ("refund", "“refund”"), ("refund", "late—refund"), ("«late—refund»", "refund, late"),
        ("\"late refund\"", "late\u{A0}refund…"), ("refund", "re\u{AD}fund"), ("5 €", "5€"),
        ("“ref*”", "refund"), ("-x\u{3000}y", "y"), ("$p", "don’t"), ("good", "good👍"),
        ("👍", "good👍🏽"), ("x\\—y", "x\\—y"), ("%muller%", "Müller"), ("%%мсква%%", "Москвы"),
        ("w'm?ller'", "Müller"), ("@g:{w'?京'}", "東京"), ("東京", "私は東京タワーへ"),
        ("タワー", "東京タワーへ"), ("w'タ?ー'", "タワー"), ("手机iph*", "新手机iPhone"),
        ("w'東?都'", "東京都"), ("%東亰都%", "東京都"), ("ไทย", "ภาษาไทยง่าย"),
    ])
    func `is found as people write it`(query: String, text: String) throws {
        #expect(try finds(query, in: text))
    }

    @Test(arguments: [
        ("muller", "Müller"), ("cafe", "cafe\u{301}"), ("ह", "हिन्दी"), ("京東", "東京"),
        ("w'm??ller'", "Müller"), ("w'*??'", "한"), ("%мск%", "москва"), ("€", "5 €"),
        ("€*", "x"), ("x", "x\\—y"), ("%大阪府%", "東京府"), ("%大%", "東"), ("@g:{late}", "late—refund"),
    ])
    func `is not found by other words`(query: String, text: String) throws {
        #expect(try !finds(query, in: text))
    }

    @Test func `keeps bytes that are not UTF-8`() {
        let bytes: [UInt8] = [
            0xC1, 0x81, 0xED, 0xA0, 0x80, 0xF4, 0x90, 0x80, 0x80, 0xFF, 0xE2, 0x80,
        ]
        #expect(SearchRules.current.runs(in: "É".bytes + bytes) == [["é".bytes + bytes]])
    }

    @Test func `keeps the words of release 0.3.0 under its rules`() {
        #expect(
            SearchRules.release3.runs(in: "“VIỆT” É\\.x\\".bytes) == [
                ["“viỆt”".bytes], ["é.x".bytes],
            ])
        #expect(SearchRules.release3.uppercased("é".bytes) == "é".bytes)
    }

    @Test func `changes its case in expressions`() {
        #expect(SearchRules.current.uppercased("Straße ệ".bytes) == "STRASSE Ệ".bytes)
        #expect(SearchRules.current.lowercased("ΣΟΣ Ө".bytes) == "σος ө".bytes)
    }

    @Test(arguments: [SearchRules.release3, .current])
    func `matches a fuzzy word exactly within its edit distance`(rules: SearchRules) {
        let numbers: [Int] = (1..<128).filter { (number: Int) in number < 8 || number % 5 == 0 }
        let words: [[UInt8]] = numbers.map { number in
            String(number, radix: 2).dropFirst().flatMap { $0 == "0" ? "a".bytes : "é".bytes }
        }
        let characters = words.map { rules == .current ? $0.codePoints : $0.map(UInt32.init) }
        for (word, a) in zip(words, characters) {
            for (term, b) in zip(words, characters) {
                let edits = a.reduce(Array(0...b.count)) { above, code in
                    b.indices.reduce(into: [above[0] + 1]) { row, i in
                        let replaced: Int = above[i] + (code == b[i] ? 0 : 1)
                        row.append(min(replaced, min(above[i + 1], row[i]) + 1))
                    }
                }[b.count]
                let found = (0...3).filter {
                    FuzzyWord(word, distance: $0, rules).matches(
                        term, SearchMeter(limit: .max, isReplicated: false))
                }
                #expect(found == (0...3).filter { $0 >= edits })
            }
        }
    }
}
