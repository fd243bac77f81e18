// SPDX-License-Identifier: Apache-2.0

/// Joins nodes to JSON text.
package final class TextWriter {
    /// The white space between tokens.
    package struct Layout {
        /// Repeated for each level at the start of a line.
        package var indent: [UInt8] = []
        package var newline: [UInt8] = []
        /// Follows a colon.
        package var space: [UInt8] = []

        package init() {}
    }

    package private(set) var text: [UInt8] = []
    private let layout: Layout
    private let limit: Int
    private let meter: WorkMeter
    /// For each open container, its closing bracket and the value of `nodeCount` at its end.
    private var open: [(bracket: UInt8, end: Int)] = []
    private var nodeCount: Int = 0
    private var isAtStart: Bool = true

    /// - Parameter limit: The most bytes of the text.
    package init(_ layout: Layout = Layout(), limit: Int, _ meter: WorkMeter) {
        (self.layout, self.limit, self.meter) = (layout, limit, meter)
    }

    /// Begins an array or an object that is not part of a document.
    package func begin(_ kind: Node.Kind, label: ByteSpan = .empty) throws {
        try beginItem(label)
        try beginContainer(kind, end: .max)
    }

    /// Ends the innermost array or object.
    package func end() throws {
        guard let container = open.popLast() else { return }
        if !isAtStart { try beginLine() }
        try reserve(1)
        text.append(container.bracket)
        isAtStart = false
    }

    /// Writes a value with all that it contains.
    package func write(_ index: Int, of document: Document, label: ByteSpan = .empty) throws
        -> Sliced<Void>
    {
        let first: Node = document.node(at: index)
        if index == 0, text.count < 8 { text.reserveCapacity(min(document.pages.byteCount, limit)) }
        try add(first, label: label)
        guard first.span > 1 else { return .done(()) }
        var next: Int = index + 1
        return try meter.whileTrue {
            let node: Node = document.node(at: next)
            try self.add(node, label: node.label)
            next += 1
            return next < index + first.span
        }
    }

    /// Writes the next node of a value, and closes the containers that end with it.
    package func add(_ node: Node, label: ByteSpan) throws {
        try beginItem(label)
        if node.kind.isContainer {
            try beginContainer(node.kind, end: nodeCount + node.span)
        } else {
            try reserve(node.text.count)
            text.append(span: node.text)
        }
        nodeCount += 1
        while let container = open.last, container.end <= nodeCount { try end() }
    }

    private func beginContainer(_ kind: Node.Kind, end: Int) throws {
        try reserve(1)
        text.append(UInt8(ascii: kind == .object ? "{" : "["))
        open.append((UInt8(ascii: kind == .object ? "}" : "]"), end))
        isAtStart = true
    }

    private func beginItem(_ label: ByteSpan) throws {
        defer { isAtStart = false }
        guard !open.isEmpty else { return }
        if !isAtStart { text.append(UInt8(ascii: ",")) }
        try beginLine()
        guard !label.isEmpty else { return }
        try reserve(label.count + layout.space.count)
        text.append(span: label)
        if !layout.space.isEmpty { text += layout.space }
    }

    private func beginLine() throws {
        guard !layout.newline.isEmpty || !layout.indent.isEmpty else { return }
        try reserve(layout.newline.count + open.count * layout.indent.count)
        text += layout.newline
        for _ in 0..<(layout.indent.isEmpty ? 0 : open.count) { text += layout.indent }
        meter.charge(open.count / 4)
    }

    private func reserve(_ count: Int) throws {
        guard count <= limit - text.count else {
            throw DocumentError(limit: "the reply would exceed its limit; select a smaller part")
        }
        meter.charge(bytes: count)
    }
}
