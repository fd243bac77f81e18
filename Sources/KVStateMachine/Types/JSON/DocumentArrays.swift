// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// The commands for arrays in a document.
enum DocumentArrays: CommandFamily {
    static let all: [CommandSpec] = [
        .documentWrite(
            620, "json.arrappend", -4, [.denyoom, .expands],
            "Append values to arrays in a JSON document",
            syntax: "key path json [json ...]"
        ) { call, meter in insert(call.key(), try call.path(meter), at: nil, &call, meter) },
        .documentWrite(
            621, "json.arrinsert", -5, [.denyoom, .expands],
            "Insert values into arrays in a JSON document",
            syntax: "key path index json [json ...]"
        ) { call, meter in
            let (key, path, index): (Key, Path, Int) = (
                call.key(), try call.path(meter), try call.arrayPosition()
            )
            return insert(key, path, at: index, &call, meter)
        },
        .documentWrite(
            622, "json.arrpop", -2, [],
            "Remove an element from arrays in a JSON document, and get it",
            syntax: "key [FORMAT <STRINGS | EXPAND1 | EXPAND>] [path [index]]", check: answersValues
        ) { call, meter in
            let (key, format, path): (Key, ValueFormat, Path) = (
                call.key(), try call.popFormat(), try call.path(meter)
            )
            guard format == .text || !path.isLegacy else {
                throw KVError("ERR FORMAT EXPAND and EXPAND1 need a path that starts with '$'")
            }
            let index: Int = call.isEmpty ? -1 : try call.arrayPosition()
            return .editing(key, path, to: "an array", meter) { planner, _ in
                { try pop(index, from: $0, as: format, planner) }
            }
        },
        .documentWrite(
            623, "json.arrtrim", 5, [], "Keep only a range of arrays in a JSON document",
            syntax: "key path start stop"
        ) { call, meter in
            let (key, path): (Key, Path) = (call.key(), try call.path(meter))
            let (start, stop): (Int, Int) = (try call.arrayPosition(), try call.arrayPosition())
            return .editing(key, path, to: "an array", meter) { planner, _ in
                { try trim($0, from: start, through: stop, planner) }
            }
        },
        .documentRead(
            624, "json.arrlen", -2, "Get the lengths of arrays in a JSON document",
            syntax: "key [path]"
        ) { keyspace, call, meter in
            let (key, path): (Key, Path) = (call.key(), try call.path(meter))
            return try keyspace.query(
                key, path, noKey: path.isLegacy ? .null : .error(.noDocument), meter
            ) {
                try $0.read(missing: .error(.noPath), mismatch: .noPath(to: "an array")) {
                    .done($0.node.kind == .array ? .integer(Int64($0.node.count)) : nil)
                }
            }
        },
        .documentRead(
            625, "json.arrindex", -4, "Find a value in arrays in a JSON document",
            syntax: "key path json [start [stop]]"
        ) { keyspace, call, meter in
            let (key, path, text): (Key, Path, ByteBuffer) = (
                call.key(), try call.path(meter), call.jsonText()
            )
            let start: Int = call.isEmpty ? 0 : try call.arrayPosition()
            let stop: Int = call.isEmpty ? 0 : try call.arrayPosition()
            return try keyspace.query(key, path, noKey: .error(.noPath), meter) { selection in
                try TextParser.parse([text], meter).then { value in
                    let wanted: Document = Document(value, meter)
                    return try selection.read(
                        missing: .error(.noPath), mismatch: .wrongValue(expected: "array")
                    ) {
                        try find(wanted, in: $0, from: start, before: stop, selection.document)
                    }
                }
            }
        },
    ]

    /// - Parameter position: nil for the end.
    private static func insert(
        _ key: Key, _ path: Path, at position: Int?, _ call: inout CommandCall, _ meter: WorkMeter
    ) -> DocumentRequest {
        var texts: [ByteBuffer] = []
        while !call.isEmpty { texts.append(call.jsonText()) }
        return .editing(key, path, to: "an array", values: texts, meter) { planner, values in
            { array in
                guard array.node.kind == .array else { return .done(nil) }
                let count: Int = array.node.count
                let position: Int = position.map { $0 < 0 ? $0 + count : $0 } ?? count
                guard 0...count ~= position else { throw KVError("ERR index out of bounds") }
                return try planner.selector.document.index(ofChild: position, in: array.index).map {
                    try planner.insertValues(at: $0, in: array)
                    return .integer(Int64(count + values.count))
                }
            }
        }
    }

    private static func pop(
        _ position: Int, from array: Match, as format: ValueFormat, _ planner: EditPlanner
    ) throws
        -> Sliced<KVReply?>
    {
        guard array.node.kind == .array else { return .done(nil) }
        guard array.node.count > 0 else { return .done(.some(.null)) }
        let document: Document = planner.selector.document
        return try document.index(ofChild: array.nearest(to: position), in: array.index).then {
            index in
            try planner.remove(1, from: index, to: index + document.node(at: index).span, in: array)
            guard format == .text else {
                return try ValueReplies(document).value(at: index, as: format).map { $0 }
            }
            let writer: TextWriter = TextWriter(limit: KVStore.maximumReplyBytes, document.meter)
            return try writer.write(index, of: document).map { .bytes(writer.text) }
        }
    }

    private static func trim(
        _ array: Match, from start: Int, through stop: Int, _ planner: EditPlanner
    ) throws
        -> Sliced<KVReply?>
    {
        guard array.node.kind == .array else { return .done(nil) }
        let (document, count): (Document, Int) = (planner.selector.document, array.node.count)
        let first: Int = start >= count ? count : array.nearest(to: start)
        let end: Int = min(count, max(first, array.nearest(to: stop) + 1))
        return try document.index(ofChild: first, in: array.index).then { firstIndex in
            try document.index(ofChild: end, in: array.index).map { endIndex in
                try planner.remove(first, from: array.index + 1, to: firstIndex, in: array)
                try planner.remove(
                    count - end, from: endIndex, to: array.nodes.upperBound, in: array)
                return .integer(Int64(end - first))
            }
        }
    }

    /// - Parameter stop: 0 for the end.
    private static func find(
        _ wanted: Document, in array: Match, from start: Int, before stop: Int, _ document: Document
    )
        throws -> Sliced<KVReply?>
    {
        guard array.node.kind == .array else { return .done(nil) }
        let end: Int = stop > 0 ? stop : array.node.count + stop
        var (position, isFound): (Int, Bool) = (array.nearest(to: start), false)
        return try document.index(ofChild: position, in: array.index).then { first in
            var elements: Children = Children(of: array.index, array.node, from: first)
            return try document.meter.repeating {
                guard position < end, let element = elements.next(in: document) else {
                    return .done(false)
                }
                return try document.equals(element.index, 0, of: wanted).map { isEqual in
                    if isEqual { isFound = true } else { position += 1 }
                    return !isEqual
                }
            }
        }.map { .integer(isFound ? Int64(position) : -1) }
    }
}

extension Match {
    /// Resolves an array index, which may be negative, and clamps it to the array. The result is 0 for an empty array.
    fileprivate func nearest(to position: Int) -> Int {
        max(0, position < 0 ? node.count + position : min(position, node.count - 1))
    }
}

extension CommandCall {
    /// Takes the `FORMAT` of `JSON.ARRPOP`. Alone or before an index, that word is a legacy path.
    fileprivate mutating func popFormat() throws(KVError) -> ValueFormat {
        var rest: CommandCall = self
        guard documentRules != .release3, rest.take("FORMAT"), !rest.isEmpty,
            (try? rest.integer()) == nil, take("FORMAT")
        else { return .text }
        return try ValueFormat(&self, textName: "STRINGS")
    }

    /// Takes an array index, and clamps it to ±2⁴⁰ so that sums cannot overflow. No array is that long.
    fileprivate mutating func arrayPosition() throws(KVError) -> Int {
        Int(max(-1 << 40, min(try integer(), 1 << 40)))
    }
}
