// SPDX-License-Identifier: Apache-2.0

import Linearizability
import Testing

@Suite struct `History formats` {
    private static let line =
        #"{"client":1,"invoked":1,"completed":5,"outcome":"committed","ops":[["append","x",1],["r","x",[1]]]}"#

    @Test func `JSON keeps everything`() throws {
        var history = ToyDatabase.history(.noRollback, .mixed, count: 100, seed: 1)
        history.transactions.append(
            RecordedTransaction(
                client: -1, invoked: .min, completed: nil, outcome: .unknown,
                steps: [.write(key: "\"\\\n\u{1}é😀", value: .max)]))
        #expect(try TransactionHistory(json: Array(history.json.utf8)) == history)
    }

    @Test func `JSON may have spaces, escapes, any field order and extra fields`() throws {
        let text =
            #" { "ops": [["w", "\ud83d\ude00\/", -2]], "note": {"a": [1.5e3, true, null, "]"]}, "#
            + #""outcome": "unknown", "invoked": 7, "client": 3 }"# + "\r\n\n"
        let expected = RecordedTransaction(
            client: 3, invoked: 7, completed: nil, outcome: .unknown,
            steps: [.write(key: "😀/", value: -2)])
        #expect(try TransactionHistory(json: Array(text.utf8)).transactions == [expected])
    }

    @Test(arguments: [
        ("committed", "done", "invalid outcome \"done\""),
        ("append", "cas", "invalid operation \"cas\""),
        (#""client":1,"#, "", "has no \"client\""), (":5", ":null", "has no \"completed\""),
        (":5", ":0", "earlier than"), (":5", ":5.5", "expected an integer"),
        (":5", ":9223372036854775808", "64 bits"), ("invoked", "client", "appears twice"),
        ("]]]}", "]]", "but the line ends"), ("}", "},", "expected the end of the line"),
        ("{", "\n{", "one transaction"), ("\"x\"", #""\ud800""#, "invalid escape"),
        ("{", "{\"a\":" + String(repeating: "[", count: 100), "nested"),
    ]) func `an error names the line and the reason`(old: String, new: String, reason: String) {
        let text = Self.line + "\n" + Self.line.replacing(old, with: new)
        let error = #expect(throws: HistoryFormatError.self) {
            try TransactionHistory(json: Array(text.utf8))
        }
        #expect(error?.line == 2 && error?.reason.contains(reason) == true)
    }

    @Test func `every truncated line is refused`() {
        let bytes = Array(Self.line.replacing("\"x\"", with: #""\u00e9\n""#).utf8)
        for count in 1..<bytes.count {
            #expect(throws: HistoryFormatError.self) {
                try TransactionHistory(json: Array(bytes[..<count]))
            }
        }
    }

    @Test
    func `EDN pairs invocations with completions, and retires a process after an unknown outcome`()
        throws
    {
        let text = """
            \(Self.line)
            {"client":1,"invoked":6,"completed":7,"outcome":"unknown","ops":[["w","y",2],["r","y",2]]}
            {"client":1,"invoked":8,"completed":9,"outcome":"aborted","ops":[["w","y",3]]}
            """
        #expect(
            try TransactionHistory(json: Array(text.utf8)).edn == """
                {:index 0, :time 1, :type :invoke, :process 0, :f :txn, :value [[:append "x" 1] [:r "x" nil]]}
                {:index 1, :time 5, :type :ok, :process 0, :f :txn, :value [[:append "x" 1] [:r "x" [1]]]}
                {:index 2, :time 6, :type :invoke, :process 0, :f :txn, :value [[:w "y" 2] [:r "y" nil]]}
                {:index 3, :time 7, :type :info, :process 0, :f :txn, :value [[:w "y" 2] [:r "y" nil]]}
                {:index 4, :time 8, :type :invoke, :process 1, :f :txn, :value [[:w "y" 3]]}
                {:index 5, :time 9, :type :fail, :process 1, :f :txn, :value [[:w "y" 3]]}

                """)
    }
}
