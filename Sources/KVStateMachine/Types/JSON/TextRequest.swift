// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// The arguments of `JSON.GET`, and the texts that it and `JSON.MGET` reply with.
struct TextRequest {
    private var layout: TextWriter.Layout = TextWriter.Layout()
    /// The distinct paths. Each is parsed only when it is evaluated, because there may be many.
    private var paths: [[UInt8]] = []
    /// Whether several paths were given, even if they are the same. The reply is then an object with a member for each.
    private var isMap: Bool = false
    private var format: ValueFormat = .text
    /// The index in `paths` of each path that was given, if there are several.
    private var order: [Int] = []
    private let rules: DocumentRules

    private static var maximumPaths: Int { 4096 }

    init(_ call: inout CommandCall) throws(KVError) {
        func value(_ call: inout CommandCall) throws(KVError) -> [UInt8] {
            guard !call.isEmpty else { throw .wrongArity(call.command) }
            return call.next().bytes
        }
        rules = call.documentRules
        var known: [[UInt8]: Int] = [:]
        while !call.isEmpty {
            if call.take("INDENT") {
                layout.indent = try value(&call)
            } else if call.take("NEWLINE") {
                layout.newline = try value(&call)
            } else if call.take("SPACE") {
                layout.space = try value(&call)
            } else if call.take("FORMAT") {
                guard rules != .release3 else {
                    throw KVError(
                        limit:
                            "ERR JSON.GET does not support FORMAT; write a member of that name as $.FORMAT"
                    )
                }
                format = try ValueFormat(&call, textName: "STRING")
            } else if !call.take("NOESCAPE") {
                let path: [UInt8] = call.next().bytes
                guard paths.count < Self.maximumPaths else {
                    throw KVError("TOOLARGE JSON.GET accepts at most \(Self.maximumPaths) paths")
                }
                isMap = !paths.isEmpty
                if isMap, known.isEmpty { (known, order) = ([paths[0]: 0], [0]) }
                let number: Int = known[path] ?? paths.count
                if number == paths.count { paths.append(path) }
                if isMap {
                    known[path] = number
                    order.append(number)
                }
            }
        }
    }

    func answer(_ document: Document) throws -> Sliced<KVReply> {
        guard format == .text else { return try expand(document) }
        let meter: WorkMeter = document.meter
        let writer: TextWriter = TextWriter(layout, limit: KVStore.maximumReplyBytes, meter)
        let isLegacy: Bool = paths.allSatisfy { $0.withSpan(Path.isLegacy) }
        if isMap { try writer.begin(.object) }
        return try meter.forEach(0..<max(1, paths.count)) { number in
            let path: Path = try self.path(number, meter)
            let label: ByteBuffer? = isMap ? try StringText.label(for: paths[number]) : nil
            return try Selection.select(path, in: document).then { selection in
                if isLegacy, selection.locations.isEmpty { throw KVError.noPath }
                return try withExtendedLifetime(label) {
                    try Self.write(
                        selection, asArray: !isLegacy, label: label?.bytes ?? .empty, to: writer)
                }
            }
        }.map {
            if isMap { try writer.end() }
            return .bytes(writer.text)
        }
    }

    private func path(_ number: Int, _ meter: WorkMeter) throws -> Path {
        paths.isEmpty ? .root : try paths[number].withSpan { try Path($0, meter, rules) }
    }

    /// For each path, an array of its values.
    private func expand(_ document: Document) throws -> Sliced<KVReply> {
        let builder: ValueReplies = ValueReplies(document)
        var results: [KVReply] = []
        return try document.meter.forEach(0..<max(1, order.count)) { position in
            let path: Path = try self.path(isMap ? order[position] : 0, document.meter)
            var values: [KVReply] = []
            return try Selection.select(path, in: document).then { selection in
                try selection.forEach { match in
                    try builder.value(at: match.index, as: format, layout).map { values.append($0) }
                }
            }.map { results.append(.array(values)) }
        }.map { .array(results) }
    }

    /// The reply of `JSON.MGET`.
    static func answer(_ path: Path, inEachOf documents: [Elements?], _ meter: WorkMeter) throws
        -> Sliced<KVReply>
    {
        var (texts, size): ([KVReply], ReplySize) = ([], ReplySize())
        return try meter.forEach(documents.indices) { number in
            guard let elements = documents[number] else { return .done(texts.append(.null)) }
            meter.charge(16)
            return try Selection.select(path, in: Document(StoredNodes(elements), meter)).then {
                selection in
                if path.isLegacy, selection.locations.isEmpty { return .done(texts.append(.null)) }
                let writer: TextWriter = TextWriter(limit: size.free, meter)
                return try write(selection, asArray: !path.isLegacy, label: .empty, to: writer).map
                {
                    try size.add(writer.text.count)
                    texts.append(.bytes(writer.text))
                }
            }
        }.map { .array(texts) }
    }

    /// Writes all selected values as an array, or else the first.
    private static func write(
        _ selection: Selection, asArray: Bool, label: ByteSpan, to writer: TextWriter
    ) throws
        -> Sliced<Void>
    {
        if !asArray, let first = selection.first {
            return try writer.write(first.index, of: selection.document, label: label)
        }
        try writer.begin(.array, label: label)
        return try selection.forEach { try writer.write($0.index, of: selection.document) }.map {
            try writer.end()
        }
    }
}
