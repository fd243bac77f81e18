// SPDX-License-Identifier: Apache-2.0

import RESP
import Testing

@Suite struct `Reading replies in parts` {
    /// The parts of a stream that arrives in pieces of one size, and the contents of its bulk strings.
    private func read(
        _ text: String, by size: Int, most: Int = .max
    ) throws -> (parts: [ReplyReader.Part], contents: [String]) {
        var reader = ReplyReader(limits: ReplyLimits(maximumLineBytes: 16))
        var (parts, contents) = ([ReplyReader.Part](), [String]())
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            let next = try rest.prefix(size).withUnsafeBytes { try reader.next($0, most: most) }
            if case .bytes(let range) = next.part {
                contents.append(String(decoding: Array(rest)[range], as: UTF8.self))
            } else if let part = next.part {
                parts.append(part)
            }
            rest = rest.dropFirst(next.taken)
        }
        return (parts, contents)
    }

    @Test(arguments: [1, 2, 3, 5, 100])
    func `the parts do not depend on how the bytes arrive`(size: Int) throws {
        let found = try read(
            "+OK\r\n+ON\r\n-ERR x\r\n*2\r\n:-5\r\n$-1\r\n$4\r\na\r\nb\r\n$0\r\n\r\n%1\r\n#t\r\n_\r\n",
            by: size)
        #expect(
            found.parts == [
                .status("OK"), .status("ON"), .error("ERR x"), .list(2), .integer(-5), .null,
                .value(4),
                .valueEnd, .value(0), .valueEnd, .list(2), .status("t"), .null,
            ])
        #expect(found.contents.joined() == "a\r\nb")
    }

    @Test func `a long value is passed on in pieces of a bounded size`() throws {
        #expect(try read("$5\r\nabcde\r\n", by: 100, most: 2).contents == ["ab", "cd", "e"])
    }

    @Test(arguments: [1, 100]) func `input that is not RESP is refused`(size: Int) {
        let cases: [(String, ReplyError)] = [
            ("HTTP/1.1 400\r\n", .unknownType(72)), ("$1\r\nab\n", .unterminatedBulk),
            ("$1\r\na\rb", .unterminatedBulk), ("+a\rb", .malformedLine("+a")),
            (":1x\r\n", .malformedLine("1x")), ("%-1\r\n", .malformedLine("-1")),
            ("+0123456789abcdef\r\n", .tooLarge(what: "line", size: 17, limit: 16)),
        ]
        for (text, error) in cases { #expect(throws: error) { try read(text, by: size) } }
    }
}
