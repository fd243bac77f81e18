// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import SwiftRaftLineEditor
@testable import kvcli

/// An editor at a terminal, with somebody who types.
private struct Desk {
    var editor: LineEditor
    var screen: TerminalScreen
    var events: [LineEditor.Event] = []

    init(_ history: [String] = [], columns: Int = 60, hasColors: Bool = true) {
        editor = LineEditor(
            CommandTable.all, history: History(history), columns: columns, rows: 10,
            hasColors: hasColors)
        screen = TerminalScreen(columns: columns)
        editor.begin("> ")
        screen.receive(editor.takeOutput())
    }

    mutating func type(_ keys: String) { type(Array(keys.utf8)) }

    mutating func type(_ bytes: [UInt8]) {
        editor.receive(bytes)
        while let event = editor.next() {
            events.append(event)
            editor.begin("> ")
        }
        screen.receive(editor.takeOutput())
    }

    /// The row with the cursor, which is shown as `|`.
    var line: String {
        var text = Array(screen.rows[screen.row])
        while text.count < screen.column { text.append(" ") }
        text.insert("|", at: screen.column)
        return String(text)
    }
}

private func control(_ letter: Character) -> String {
    String(UnicodeScalar((letter.asciiValue ?? 0) & 0x1f))
}

@Suite struct `kvcli's line editor` {
    @Test func `what is typed is shown, and is entered with Enter`() {
        var desk = Desk()
        desk.type("word")
        #expect(desk.line == "> word|")
        #expect(desk.events.isEmpty)
        desk.type("\r")
        #expect(desk.events == [.entered("word")])
        #expect(desk.screen.rows == ["> word", ">"])
    }

    @Test func `what may follow stands behind it in grey, as far as there is room`() {
        for (hasColors, style) in [(true, "90"), (false, "2")] {
            var desk = Desk(columns: 30, hasColors: hasColors)
            desk.type("hset h")
            #expect(desk.line == "> hset h| field value [field v")
            #expect(desk.screen.styles.contains(style) && desk.screen.styles.last == "0")
            desk.type("\r")
            #expect(desk.screen.rows == ["> hset h", ">"])
        }
    }

    @Test func `Tab completes, or shows what there is to choose from`() {
        var desk = Desk()
        desk.type("hincr\t")
        #expect(desk.line == "> hincrby| key field increment")
        desk.type("\t")
        #expect(
            desk.screen.rows == [
                "> hincrby", "HINCRBY       HINCRBYFLOAT", "> hincrby key field increment",
            ])
        desk.type("f\th\r")
        #expect(desk.events == [.entered("hincrbyfloat h")])
    }

    /// Of `one two` with the cursor behind it.
    static let keys: [(keys: String, line: String)] = [
        (control("A"), "> |one two"), (control("B"), "> one tw|o"),
        (control("A") + control("F"), "> o|ne two"), (control("A") + control("E"), "> one two|"),
        ("\u{1b}[H", "> |one two"), ("\u{1b}OH\u{1b}[4~", "> one two|"),
        ("\u{1b}[D\u{1b}OD", "> one t|wo"), ("\u{1b}[1~\u{1b}[C", "> o|ne two"),
        ("\u{1b}b", "> one |two"), ("\u{1b}b\u{1b}b\u{1b}f", "> one| two"),
        ("\u{1b}[1;5D", "> one |two"), ("\u{7f}", "> one tw|"), (control("H"), "> one tw|"),
        (control("A") + control("D"), "> |ne two"), ("\u{1b}[H\u{1b}[3~", "> |ne two"),
        (control("W"), "> one |"), (control("W") + control("W") + control("Y"), "> one |"),
        (control("U"), "> |"), (control("U") + control("Y") + control("Y"), "> one twoone two|"),
        ("\u{1b}b" + control("K"), "> one |"), ("\u{1b}\u{7f}", "> one |"),
        (control("A") + "\u{1b}d", "> | two"), (control("T"), "> one tow|"),
        ("\u{1b}[99x", "> one two|"), (control("L"), "> one two|"),
    ]

    @Test(arguments: keys) func `keys do what they do in a shell`(keys: String, line: String) {
        var desk = Desk()
        desk.type("one two" + keys)
        #expect(desk.line == line)
        // The same if a terminal hands the bytes over one by one.
        var slow = Desk()
        for byte in ("one two" + keys).utf8 { slow.type([byte]) }
        #expect(slow.line == line)
    }

    @Test func `characters may have several bytes, and take two columns or none`() {
        var desk = Desk()
        for byte in "e\u{301}漢👍x".utf8 { desk.type([byte]) }
        #expect(desk.screen.rows == ["> e\u{301}漢👍x"])
        #expect(desk.screen.column == 2 + 1 + 2 + 2 + 1)
        desk.type(control("B") + control("B"))
        #expect(desk.screen.column == 2 + 1 + 2)
        desk.type(control("H") + control("H") + control("E") + "\r")
        #expect(desk.events == [.entered("👍x")])
    }

    @Test func `an open quote goes on in the next line`() {
        var desk = Desk()
        desk.type("set k \"a\r")
        #expect(desk.screen.rows == ["> set k \"a", "\">"])
        desk.type("b\" \r")
        #expect(desk.events == [.entered("set k \"a\nb\" ")])
        for (text, isOpen) in [
            ("'it\\'s", true), ("'it\\'s'", false), (#""\""#, true), (#""\\""#, false),
            ("a \"b\" 'c", true), ("\"it's\"", false),
        ] {
            #expect((EnteredText(text).openQuote != nil) == isOpen, "\(text)")
        }
    }

    @Test func `what is pasted waits for Enter, whatever lines it has`() {
        var desk = Desk()
        desk.type("\u{1b}[200~get a\rget \"b\rc\"\u{1b}[201~")
        #expect(desk.events.isEmpty)
        #expect(desk.screen.rows == ["> get a", "-> get \"b", "-> c\""])
        desk.type("\r")
        #expect(desk.events == [.entered("get a\nget \"b\nc\"")])
        #expect(EnteredText("get a\nget \"b\nc\"").commands == ["get a", "get \"b\nc\""])
    }

    @Test func `a long line takes more rows, also when the terminal gets narrower`() {
        var desk = Desk(columns: 20)
        desk.type(String(repeating: "0123456789", count: 4))
        #expect(desk.screen.rows == ["> 012345678901234567", "89012345678901234567", "89"])
        desk.type(control("A") + "x")
        #expect(desk.line == "> x|01234567890123456")
        #expect(desk.screen.rows.joined().count == 2 + 1 + 40)
        desk.type(control("E"))
        // A terminal breaks its lines anew by itself.
        var narrow = TerminalScreen(columns: 10)
        narrow.receive(desk.screen.rows.joined())
        desk.screen = narrow
        desk.editor.resize(columns: 10, rows: 10)
        desk.screen.receive(desk.editor.takeOutput())
        desk.type("y")
        #expect(
            desk.screen.rows == ["> x0123456", "7890123456", "7890123456", "7890123456", "789y"])
    }

    @Test func `a full last row does not lose the cursor`() {
        var desk = Desk(columns: 20)
        desk.type("012345678901234567")
        #expect(desk.screen.rows == ["> 012345678901234567", ""])
        #expect(desk.line == "|")
        desk.type("\u{7f}")
        #expect(desk.screen.rows == ["> 01234567890123456"])
    }

    @Test(.slow) func `whatever keys are pressed, the screen shows the line`() {
        var random = SplitMix64(seed: 7)
        let keys =
            ["a", "漢", " ", "\u{7f}", "\u{1b}b", "\u{1b}f", "\u{1b}[200~x\ny\u{1b}[201~"]
            + "ABDEFKTWY".map(control)
        for _ in 0..<20 {
            var desk = Desk(columns: 17)
            // Not empty, so that Ctrl-D ends nothing.
            desk.type("zz" + control("B"))
            for _ in 0..<60 {
                desk.type(keys[Int(random.next() % UInt64(keys.count))])
                desk.type("z" + control("B"))
                let shown = (desk.screen.rows, desk.line)
                // Drawn anew on an empty screen.
                desk.type(control("L"))
                #expect(shown == (desk.screen.rows, desk.line))
            }
        }
    }

    @Test func `Ctrl-C, Ctrl-D and Ctrl-Z are told apart`() {
        var desk = Desk()
        desk.type("a" + control("C") + control("D"))
        #expect(desk.events == [.cancelled, .ended])
        desk.type("b" + control("Z"))
        #expect(desk.events.last == .suspended)
        #expect(desk.line == "> b|")
    }
}

@Suite struct `kvcli's history` {
    @Test func `earlier lines come back, and what was begun as well`() {
        var desk = Desk(["one", "two"])
        desk.type("new\u{1b}[A")
        #expect(desk.line == "> two|")
        desk.type(control("P") + control("P"))
        #expect(desk.line == "> one|")
        desk.type("\u{1b}[B" + control("N"))
        #expect(desk.line == "> new|")
    }

    @Test func `Ctrl-R finds the latest line that holds a text, then those before`() {
        var desk = Desk(["set a 1", "get a", "set b 2", "get b"])
        desk.type("x" + control("R") + "set")
        #expect(desk.line == "(reverse-i-search)`set': |set b 2")
        desk.type(control("R"))
        #expect(desk.line == "(reverse-i-search)`set': |set a 1")
        desk.type(control("G"))
        #expect(desk.line == "> x|")
        desk.type(control("R") + "b 2\r")
        #expect(desk.events == [.entered("set b 2")])
    }

    @Test func `passwords are neither kept nor shown`() {
        var editor = LineEditor(CommandTable.all)
        for line in [
            "auth geheim", " AUTH default geheim", "hello 3 auth default geheim",
            "config set requirepass geheim", "AUTH \"ge\"heim", "", " ",
        ] {
            let isKept = editor.remember(line)
            #expect(!isKept, "\(line)")
        }
        let areKept = (editor.remember("set auth 1"), editor.remember("set auth 1"))
        #expect(areKept == (true, false))
        #expect(editor.history.lines == ["set auth 1"])
        var desk = Desk()
        desk.type("auth geheim")
        #expect(desk.line == "> auth ******|")
    }

    @Test func `only the latest thousand are kept`() {
        var history = History((0..<1500).map { "\($0)" })
        #expect(history.lines.count == 1000 && history.lines.first == "500")
        _ = history.add("new")
        #expect(history.lines.count == 1000 && history.lines.first == "501")
    }
}
