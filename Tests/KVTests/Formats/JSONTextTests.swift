// SPDX-License-Identifier: Apache-2.0

import SwiftRaftJSON
import Testing

@Suite struct `JSON text` {
    private let value: JSON = [
        "b": .bool(true),
        "a": .array([.integer(Int64.min), .integer(UInt64.max), .verbatim("0.50")]),
        "none": .array([.string(nil), .integer(Int?.none), .bool(nil)]), "\n": [:],
    ]

    @Test func `members keep their order, and nil is null`() {
        #expect(
            value.text()
                == #"{"b":true,"a":[-9223372036854775808,18446744073709551615,0.50],"#
                + #""none":[null,null,null],"\n":{}}"#)
    }

    @Test func `only what exceeds a line is indented`() {
        #expect(
            value.indentedText == """
                {
                  "b": true,
                  "a": [-9223372036854775808, 18446744073709551615, 0.50],
                  "none": [null, null, null],
                  "\\n": {}
                }

                """)
    }

    @Test(arguments: [JSONEscaping.minimal, .terminal, .script])
    func `quotes, backslashes and ASCII controls are always escaped`(escaping: JSONEscaping) {
        #expect(escaping.quoted("a\"\\\n\r\t\u{0}\u{1F} ]ä🦆") == #""a\"\\\n\r\t\u0000\u001f ]ä🦆""#)
    }

    @Test func `each destination gets the further escapes that it needs, in names too`() {
        let text = "</\u{9B}\u{2028}\u{202E}"
        for (escaping, written) in [
            (JSONEscaping.minimal, text), (.terminal, #"</\u009b\u2028\u202e"#),
            (.script, "\\u003c/\u{9B}\\u2028\u{202E}"),
        ] {
            let object = JSON.object([(text, .array([.string(text)]))])
            #expect(object.text(escaping) == "{\"\(written)\":[\"\(written)\"]}")
        }
    }
}
