// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import SwiftRaftAdmin
import SwiftRaftHTTP
import SwiftRaftJSON
import Testing

@testable import KVClient
@testable import KVWeb
@testable import kvcli

@Suite struct CrossGroupClientTests {
    private func words(_ line: String) -> [[UInt8]] {
        line.split(separator: " ").map { Array($0.utf8) }
    }

    private func serverFindsSeveralSlots(_ id: CommandID, _ words: [[UInt8]]) -> Bool {
        Array(words.joined()).withUnsafeBytes { bytes in
            let use = SlotUse(of: id, count: words.count) { index in
                let start: Int = words[..<index].joined().count
                return UnsafeRawBufferPointer(rebasing: bytes[start..<start + words[index].count])
            }
            return use == .refused(.crossSlot)
        }
    }

    @Test func `the client knows every command of a batch that can span slots`() {
        let shapes: [String] = [
            "a b", "a b 0", "a a b", "a v b v", "a $ v b $ v", "2 a b", "2 a v b v", "a 2 a b",
            "0 2 a b", "a STORE b", "STREAMS a b 0 0", "GROUP g c STREAMS a b 0 0",
        ]
        var found: Int = 0
        for id in CommandID.all where id.spec.isListed && [.read, .write].contains(id.spec.kind) {
            for shape in shapes {
                let command: [[UInt8]] = words("\(id.name) \(shape)")
                guard !CommandGroup.prefix(of: [command]).isEmpty,
                    serverFindsSeveralSlots(id, command)
                else { continue }
                found += 1
                #expect(command.spansSlots, "\(id.name) \(shape)")
            }
        }
        #expect(found > 30)
    }

    @Test(arguments: [
        "SET a b", "MSET {a}1 x {a}2 y", "ZUNIONSTORE a 1 a WEIGHTS 2", "SMOVE a {a}2 b", "DEL",
        "RENAME a", "ZUNIONSTORE a -1 b", "MSETEX 9223372036854775807 a b", "XREAD STREAMS a 0",
    ])
    func `values and malformed counts are not taken for keys`(line: String) {
        #expect(!words(line).spansSlots)
    }

    @Test func `the errors of transactions have their outcomes in kvcli and over HTTP`() throws {
        let cases: [(String, SwiftRaftAdmin.ExitCode, HTTPStatus, Bool)] = [
            ("TRYAGAIN a key is locked by other transactions", .noLeader, .unavailable, false),
            ("INDOUBT the transaction is committed", .outcomeUnknown, .unavailable, true),
            ("TOOLARGE a command across groups", .failure, .contentTooLarge, false),
            ("REPLYGONE the transaction was applied", .failure, .internalError, true),
        ]
        for (text, code, status, mayHaveTakenEffect) in cases {
            let error = try #require(ClientError(reply: .error(text), from: "m0"))
            #expect(error.mayHaveTakenEffect == mayHaveTakenEffect)
            #expect(Complaint(error, endpointCount: 1).code == code)
            #expect(WebError(reply: text).status == status)
            #expect(WebError(reply: text).isDoubtful == mayHaveTakenEffect)
        }
    }

    @Test func `the status tells idle groups from those that have not answered`() {
        func status(_ figures: [Int64]) -> TransactionStatus {
            let names: [String] = [
                "group", "open", "oldest_ms", "locked_keys", "waiting", "waits", "timeouts",
            ]
            return TransactionStatus([
                .array(zip(names, figures).flatMap { [.simpleString($0), .integer($1)] })
            ])
        }
        #expect(TransactionStatus([]).text(isBoxed: false) == "")
        #expect(status([1, 0, 0, 0, 0, 0, 0]).text(isBoxed: false).hasPrefix("No transaction"))
        #expect(status([1]).text(isBoxed: true).contains("| 1     | -    | - "))
        #expect(status([1]).json.text().contains("\"open\":null"))
        let text: String = status([1, 2, 61_500, 3, 4, 123_456_789, 5]).text(isBoxed: true)
        #expect(text.contains("| 1     | 2    | 61 s "))
        #expect(text.split(separator: "\n").allSatisfy { $0.count <= 80 })
    }
}
