// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// How `JSON.GET` and `JSON.ARRPOP` return a value.
enum ValueFormat {
    case text
    /// `EXPAND1`: numbers, booleans and null as RESP values, and all others as JSON texts.
    case scalars
    /// `EXPAND`: nested RESP values.
    case nested

    /// Takes the word after `FORMAT`.
    /// - Parameter textName: The command's word for ``text``.
    init(_ call: inout CommandCall, textName: StaticString) throws(KVError) {
        let format: ValueFormat? =
            call.take(textName)
            ? .text : call.take("EXPAND1") ? .scalars : call.take("EXPAND") ? .nested : nil
        guard let format else {
            throw KVError("ERR wrong reply format: expected \(textName), EXPAND1 or EXPAND")
        }
        self = format
    }
}

/// Builds the replies of `JSON.OBJKEYS`, `JSON.RESP` and `FORMAT`, within the limit on their size.
final class ValueReplies {
    private let document: Document
    private var size: ReplySize = ReplySize()

    /// Leaves space within ``KVReply/maximumDepth`` for the arrays around the reply.
    private static var maximumDepth: Int { 100 }

    init(_ document: Document) { self.document = document }

    func names(of object: Match) throws -> Sliced<KVReply?> {
        guard object.node.kind == .object else { return .done(nil) }
        var (members, names): (Children, [KVReply]) = (Children(of: object.index, object.node), [])
        return try document.meter.whileTrue { [self] in
            guard let member = members.next(in: document) else { return false }
            names.append(try counted(.bytes(member.node.name)))
            return true
        }.map { .array(names) }
    }

    func value(
        at index: Int, as format: ValueFormat, _ layout: TextWriter.Layout = TextWriter.Layout()
    )
        throws -> Sliced<KVReply>
    {
        let node: Node = document.node(at: index)
        if format == .nested || format == .scalars && !node.kind.isContainer && node.kind != .string
        {
            return try value(at: index, node, isNative: true)
        }
        let writer: TextWriter = TextWriter(layout, limit: size.free, document.meter)
        return try writer.write(index, of: document).map { try self.counted(.bytes(writer.text)) }
    }

    /// - Parameter isNative: Whether to use the booleans and maps of RESP3 instead of the markers of `JSON.RESP`.
    func value(at index: Int, _ node: Node, isNative: Bool = false, depth: Int = 0) throws
        -> Sliced<KVReply>
    {
        switch node.kind {
        case .null: return .done(try counted(.null))
        case .boolean where isNative:
            return .done(try counted(.boolean(node.text.elementsEqual("true".utf8))))
        case .boolean: return .done(try counted(.marked([UInt8](span: node.text), .status)))
        case .integer, .number: return .done(try counted(Number(node).map(KVReply.init) ?? .null))
        case .string: return .done(try counted(.bytes(StringText.decode(node.text))))
        case .array, .object: break
        }
        guard depth < Self.maximumDepth else {
            throw KVError(
                isNative
                    ? "TOOLARGE FORMAT EXPAND returns at most \(Self.maximumDepth) levels of nesting; use EXPAND1"
                    : "TOOLARGE JSON.RESP returns at most \(Self.maximumDepth) levels of nesting; use JSON.GET"
            )
        }
        var children: Children = Children(of: index, node)
        let marker: KVReply = try counted(
            .marked([UInt8(ascii: node.kind == .array ? "[" : "{")], .status))
        var items: [KVReply] = isNative ? [] : [marker]
        return try document.meter.repeating { [self] in
            guard let child = children.next(in: document) else { return .done(false) }
            if node.kind == .object { items.append(try counted(.bytes(child.node.name))) }
            return try value(at: child.index, child.node, isNative: isNative, depth: depth + 1).map
            {
                items.append($0)
                return true
            }
        }.map { isNative && node.kind == .object ? .grouped(items, .map) : .array(items) }
    }

    private func counted(_ reply: KVReply) throws(KVError) -> KVReply {
        document.meter.charge(2 + reply.valueBytes / 128)
        try size.add(reply.valueBytes)
        return reply
    }
}
