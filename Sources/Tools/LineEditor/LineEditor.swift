// SPDX-License-Identifier: Apache-2.0

/// Edits a command at a terminal, without any I/O: bytes of keys in, bytes for the screen out.
package struct LineEditor {
    package enum Event: Equatable {
        /// One command, or several lines of them.
        case entered(String)
        /// Nothing of what was typed is wanted.
        case cancelled
        /// There will be no more.
        case ended
        /// The program is to stop until the shell has it go on.
        case suspended
    }

    /// Looks for an earlier line.
    private struct Search {
        var text = ""
        /// The line that was found.
        var place: Int?
        /// What was edited before.
        let line: EditedLine
    }

    private(set) var history: History
    private let syntax: any LineSyntax
    private var keys = KeyReader()
    private var screen: EditorScreen
    private var prompt = ""
    private var line = EditedLine()
    /// The place of the line that is shown in the history, and what was edited before.
    private var recalled: (place: Int, line: EditedLine)?
    private var search: Search?
    private var cut = ""
    private var output = ""

    package init(
        _ syntax: any LineSyntax, history: History = History(), columns: Int = 80, rows: Int = 24,
        hasColors: Bool = true
    ) {
        self.syntax = syntax
        self.history = history
        screen = EditorScreen(columns: columns, rows: rows, hasColors: hasColors)
    }

    /// What is to be sent to the terminal.
    package mutating func takeOutput() -> String {
        defer { output = "" }
        return output
    }

    /// Begins a line, or with the same prompt goes on with the one that was left.
    package mutating func begin(_ prompt: String) {
        self.prompt = prompt
        screen.begin()
        show()
    }

    package mutating func receive(_ bytes: [UInt8]) { keys.append(bytes) }

    package mutating func resize(columns: Int, rows: Int) {
        screen.resize(columns: columns, rows: rows)
        show()
    }

    /// What came of the keys; nil when all are done with. After an event, ``begin(_:)`` comes next.
    package mutating func next() -> Event? {
        var hasChanged = false
        while let key = keys.next() {
            hasChanged = true
            guard let event = press(key) else { continue }
            if event != .suspended {
                line = EditedLine()
                recalled = nil
            }
            return event
        }
        if hasChanged { show() }
        return nil
    }

    private mutating func press(_ key: EditingKey) -> Event? {
        if search != nil, !find(key) { return nil }
        switch key {
        case .insert(let text): line.insert(text)
        case .enter: return enter()
        case .complete: complete()
        case .search: search = Search(line: line)
        case .left: line.moveLeft(.character)
        case .right: line.moveRight(.character)
        case .wordLeft: line.moveLeft(.word)
        case .wordRight: line.moveRight(.word)
        case .lineStart: line.moveLeft(.all)
        case .lineEnd: line.moveRight(.all)
        case .older: recall(-1)
        case .newer: recall(1)
        case .deleteLeft: _ = line.cutLeft(.character)
        case .deleteRightOrEnd where line.text.isEmpty:
            leave()
            return .ended
        case .deleteRight, .deleteRightOrEnd: _ = line.cutRight(.character)
        case .cutWordLeft: cut = line.cutLeft(.word)
        case .cutWordRight: cut = line.cutRight(.word)
        case .cutArgument: cut = line.cutLeft(.argument)
        case .cutToStart: cut = line.cutLeft(.all)
        case .cutToEnd: cut = line.cutRight(.all)
        case .putBack: line.insert(cut)
        case .swap: line.swap()
        case .abandon: output += "\u{7}"
        case .cancel:
            leave()
            return .cancelled
        case .clearScreen:
            output += "\u{1b}[H\u{1b}[2J"
            screen.begin()
        case .suspend:
            leave()
            return .suspended
        }
        return nil
    }

    private mutating func enter() -> Event? {
        let text = line.text
        guard syntax.openQuote(in: text) == nil else {
            line = EditedLine(text + "\n")
            return nil
        }
        leave()
        return .entered(text)
    }

    // MARK: History

    /// Adds a line to the history, unless it is secret, blank or a repeat. Returns whether it was added.
    package mutating func remember(_ line: String) -> Bool {
        !syntax.isSecret(line) && history.add(line)
    }

    private mutating func recall(_ step: Int) {
        let place = (recalled?.place ?? history.lines.count) + step
        guard place >= 0, place <= history.lines.count else { return output.append("\u{7}") }
        let edited = recalled?.line ?? line
        let isBack = place == history.lines.count
        line = isBack ? edited : EditedLine(history.lines[place])
        recalled = isBack ? nil : (place, edited)
    }

    /// Takes a key while an earlier line is looked for; whether it means something beyond that.
    private mutating func find(_ key: EditingKey) -> Bool {
        guard var search else { return true }
        var end = history.lines.count
        switch key {
        case .insert(let text):
            search.text += text
            end = search.place.map { $0 + 1 } ?? end
        case .deleteLeft: search.text = String(search.text.dropLast())
        case .search: end = search.place ?? end
        case .abandon, .cancel:
            line = search.line
            self.search = nil
            return false
        default:
            self.search = nil
            return true
        }
        let place = search.text.isEmpty ? nil : history.place(of: search.text, before: end)
        if let place {
            search.place = place
            let found = history.lines[place]
            let start = found.firstRange(of: search.text)?.lowerBound ?? found.startIndex
            line = EditedLine(String(found[..<start]), String(found[start...]))
        } else if !search.text.isEmpty {
            output += "\u{7}"
        }
        self.search = search
        return false
    }

    // MARK: Completion

    private mutating func complete() {
        guard let completion = syntax.completion(of: line.before) else {
            return output.append("\u{7}")
        }
        line.insert(completion.text)
        guard !completion.choices.isEmpty else { return }
        leave()
        output += syntax.list(completion.choices, width: screen.columns)
    }

    // MARK: The screen

    private mutating func leave() { output += screen.leave(picture) }

    private mutating func show() { output += screen.show(picture) }

    private var picture: EditorScreen.Picture {
        var picture = EditorScreen.Picture(prompt: prompt, line: line)
        if let search {
            picture.prompt = "(reverse-i-search)`\(search.text)': "
        } else if syntax.isSecret(line.text) {
            picture.line = hidden
        } else if line.after.isEmpty {
            picture.hint = syntax.hint(for: line.before)
        }
        if line.text.contains(where: \.isNewline) {
            let mark = (syntax.openQuote(in: line.text).map(String.init) ?? "-") + "> "
            let space = max(0, picture.prompt.count - mark.count)
            picture.nextPrompt = String(repeating: " ", count: space) + mark
        }
        return picture
    }

    /// A line with a password, as it may be seen.
    private var hidden: EditedLine {
        let name = line.text.prefix { !$0.isWhitespace }
        let text = name + line.text.dropFirst(name.count).map { $0.isWhitespace ? $0 : "*" }
        let count = line.before.count
        return EditedLine(String(text.prefix(count)), String(text.dropFirst(count)))
    }
}
