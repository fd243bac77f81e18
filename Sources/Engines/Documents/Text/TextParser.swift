// SPDX-License-Identifier: Apache-2.0

/// Parses JSON texts (RFC 8259) into nodes, in slices and without recursion.
///
/// Of the members of an object that have the same name, only the last one is kept.
package final class TextParser {
    private struct Container {
        let index: Int
        let isObject: Bool
        /// Whether only objects lead to it. A merge patch treats the nulls of other objects as values.
        let isPatch: Bool
        /// The number of kept nodes before it.
        let start: Int
        var count: Int = 0
        var members: LabelIndex = LabelIndex()
    }

    /// What comes next in the current node.
    private enum Phase { case start, label, value, string }

    private static var stringPartBytes: Int { 4096 }

    private let values: ParsedValues
    private var phase: Phase = .start
    private let meter: WorkMeter
    private let dropsNullMembers: Bool
    private var scanner: Scanner = Scanner(.empty, subject: "JSON")
    private var open: [Container] = []
    /// The number of nodes, without those of dropped members.
    private var keptCount: Int = 0
    /// Marks the first nodes of dropped members. It ends with the last of them.
    private var isDropped: [Bool] = []

    private init(textBytes: Int, _ meter: WorkMeter, dropsNullMembers: Bool) {
        // The two bytes of an empty array take eleven. So does each opening bracket of a text that is cut off.
        values = ParsedValues(
            capacity: 6 * textBytes + 11 * (min(textBytes, DocumentLimits.depth) + 1))
        values.offsets.reserveCapacity(min(textBytes / 8 + 1, 4096))
        (self.meter, self.dropsNullMembers) = (meter, dropsNullMembers)
    }

    /// Parses texts that each hold one value.
    /// - Parameter dropsNullMembers: Leaves out the members that a merge patch would delete.
    package static func parse(
        _ texts: [ByteBuffer], _ meter: WorkMeter, dropsNullMembers: Bool = false
    ) throws -> Sliced<ParsedValues> {
        let parser: TextParser = TextParser(
            textBytes: texts.reduce(0) { $0 + $1.count }, meter, dropsNullMembers: dropsNullMembers)
        return try meter.whileTrue {
            if parser.open.isEmpty, parser.phase == .start {
                guard parser.values.count < texts.count else { return false }
                parser.scanner = Scanner(texts[parser.values.count].bytes, subject: "JSON")
            }
            try parser.advance()
            return true
        }.then { try parser.removeDroppedNodes() }.map { parser.values }
    }

    /// Reads a node, or the next part of a long label or string.
    private func advance() throws {
        let start: Int = scanner.position
        defer { meter.charge((scanner.position - start) / 32) }
        let output: ByteBuffer = values.records
        if phase == .start {
            try values.beginNode()
            phase = open.last?.isObject == true ? .label : .value
            scanner.skipSpace()
            if phase == .label {
                guard isAtQuote else { throw scanner.expected("a name in quotes") }
                try scanner.beginString(to: output)
            }
        }
        if phase == .label {
            guard try scanner.continueString(to: output, atMost: Self.stringPartBytes) else {
                return
            }
            scanner.skipSpace()
            guard scanner.take(":") else { throw scanner.expected("':'") }
            try output.append(UInt8(ascii: ":"))
            scanner.skipSpace()
            phase = .value
        }
        if phase == .value {
            try values.endLabel()
            guard isAtQuote else { return try endNode(try readContents(to: output)) }
            try scanner.beginString(to: output)
            phase = .string
        }
        if try scanner.continueString(to: output, atMost: Self.stringPartBytes) {
            try endNode(.string)
        }
    }

    private var isAtQuote: Bool { scanner.next == UInt8(ascii: "\"") }

    /// Completes a node, and reads the brackets and the comma that follow it.
    private func endNode(_ kind: Node.Kind) throws {
        let index: Int = values.nodeCount - 1
        try values.endNode(kind)
        phase = .start
        // Parsing takes longer than reading a stored node.
        meter.charge(kind == .number ? 2 : 1)
        keptCount += 1
        if !open.isEmpty { addChild(index, kind) }
        if kind.isContainer {
            guard open.count < DocumentLimits.depth else { throw DocumentError.tooDeep }
            let isObject: Bool = kind == .object
            let isPatch: Bool = isObject && open.last?.isPatch ?? true
            open.append(
                Container(index: index, isObject: isObject, isPatch: isPatch, start: keptCount - 1))
            values.depth = max(values.depth, open.count)
            scanner.skipSpace()
            guard scanner.take(isObject ? "}" : "]") else { return }
            close()
        }
        while let isObject = open.last?.isObject {
            scanner.skipSpace()
            if scanner.take(",") { return }
            guard scanner.take(isObject ? "}" : "]") else {
                throw scanner.expected(isObject ? "',' or '}'" : "',' or ']'")
            }
            close()
        }
        scanner.skipSpace()
        guard scanner.isAtEnd else { throw scanner.error("more text follows the value") }
        values.count += 1
    }

    private func readContents(to output: ByteBuffer) throws -> Node.Kind {
        if let kind = try scanner.readScalar(to: output) { return kind }
        let isObject: Bool = scanner.take("{")
        guard isObject || scanner.take("[") else {
            throw scanner.expected(
                scanner.position == 0 ? "a value (a string needs double quotes)" : "a value")
        }
        let offset: Int = try output.extend(by: 8)
        output.set(number: 0, at: offset)
        output.set(number: 1, at: offset + 4)
        return isObject ? .object : .array
    }

    private func addChild(_ index: Int, _ kind: Node.Kind) {
        let top: Int = open.count - 1
        open[top].count += 1
        guard open[top].isObject else { return }
        if let earlier = open[top].members.set(index, for: values.node(at: index).label) {
            drop(earlier)
        }
        guard kind == .null, open[top].isPatch else { return }
        values.hasNullMembers = true
        if dropsNullMembers { drop(index) }
    }

    /// Drops a complete member of the innermost object.
    private func drop(_ index: Int) {
        isDropped += repeatElement(false, count: max(0, index + 1 - isDropped.count))
        guard !exchange(&isDropped[index], with: true) else { return }
        open[open.count - 1].count -= 1
        keptCount -= values.node(at: index).span
    }

    private func close() {
        let container: Container = open.removeLast()
        let end: Int = values.offset(of: container.index + 1)
        values.records.set(number: container.count, at: end - 8)
        values.records.set(number: keptCount - container.start, at: end - 4)
    }

    private func removeDroppedNodes() throws -> Sliced<Void> {
        guard !isDropped.isEmpty else { return .done(()) }
        var (next, kept, end, toSkip): (Int, Int, Int, Int) = (0, 0, 0, 0)
        return try meter.whileTrue { [self] in
            let record: ByteSpan = values.record(at: next)
            if next < isDropped.count, isDropped[next] {
                // Its span does not count the members that were dropped within it.
                toSkip += values.node(at: next).span - 1
            } else if toSkip > 0 {
                toSkip -= 1
            } else {
                meter.charge(bytes: record.count)
                values.records.copy(record, to: end)
                values.offsets[kept] = UInt32(end)
                (kept, end) = (kept + 1, end + record.count)
            }
            next += 1
            guard next == values.nodeCount else { return true }
            values.offsets.removeLast(next - kept)
            values.records.truncate(to: end)
            return false
        }
    }
}
