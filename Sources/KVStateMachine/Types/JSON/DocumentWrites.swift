// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// The JSON writes that apply to values of any type.
enum DocumentWrites: CommandFamily {
    static let all: [CommandSpec] = [
        .documentWrite(
            600, "json.set", -4, [.denyoom, .expands], "Set a JSON document, or values in it",
            syntax: "key path json [NX | XX]", check: { _ in .small }
        ) { call, meter in
            let (key, path, text): (Key, Path, ByteBuffer) = (
                call.key(), try call.path(meter), call.jsonText()
            )
            let exists: Bool? = call.take("NX") ? false : call.take("XX") ? true : nil
            if call.take("FPHA") {
                throw KVError(
                    limit: "ERR JSON.SET does not support FPHA; kvd keeps 64 bits of every number")
            }
            guard call.isEmpty else { throw KVError.syntax }
            return set(key, path, to: text, ifExists: exists, meter)
        }.loading(.documentsUnlessReplaced),
        .documentWrite(
            601, "json.mset", -4, [.denyoom, .expands], since: "2.6.0",
            "Set values in several JSON documents atomically",
            syntax: "key path json [key path json ...]",
            keys: KeyPositions(first: 1, last: -1, step: 3), check: { _ in .small }
        ) { call, meter in
            guard call.has(3) else { throw KVError.wrongArity(call.command) }
            let (key, path, text): (Key, Path, ByteBuffer) = (
                call.key(), try call.path(meter), call.jsonText()
            )
            let request: DocumentRequest = set(key, path, to: text, ifExists: nil, meter)
            return DocumentRequest(key: request.key, readsDocument: request.readsDocument) {
                try request.plan($0).map { outcome in
                    guard outcome.reply == .ok else { throw KVError.noPath(to: "in an object") }
                    return outcome
                }
            }
        }.loading(.documentsOfTriples),
        .documentWrite(
            602, "json.merge", 4, [.denyoom, .expands], since: "2.6.0",
            "Apply a JSON merge patch to values", syntax: "key path json", check: { _ in .small }
        ) { call, meter in
            merge(call.key(), try call.path(meter), call.jsonText(), call.documentRules, meter)
        },
        delete(603, "json.del", "Delete values from a JSON document"),
        delete(604, "json.forget", "The same as JSON.DEL"),
        .documentWrite(
            605, "json.clear", -2, [], since: "2.0.0",
            "Empty arrays and objects, and set numbers to 0", syntax: "key [path]",
            check: { _ in .small }
        ) { call, meter in
            var count: Int64 = 0
            return .editing(call.key(), try call.path(meter), meter) { planner, _ in
                { match in
                    guard try clear(match, planner) else { return .done(nil) }
                    count += 1
                    return .done(.ok)
                }
            } reply: { _, _ in
                .done(.integer(count))
            }
        },
    ]

    private static let notAtRoot: KVError = KVError("ERR new objects must be created at the root")

    /// - Parameter exists: Whether the path must select something, or nothing; nil if it does not matter.
    private static func set(
        _ key: Key, _ path: Path, to text: ByteBuffer, ifExists exists: Bool?, _ meter: WorkMeter
    ) -> DocumentRequest {
        DocumentRequest(key: key.bytes.bytes, readsDocument: !path.isRoot) { document in
            try TextParser.parse([text], meter).then { value in
                guard let document, !path.isRoot else {
                    if let exists, exists != (document != nil) { return .done((.null, .nothing)) }
                    guard path.isRoot else { throw notAtRoot }
                    return .done((.ok, .replace(value)))
                }
                return try Selection.select(path, in: document).then { selection in
                    if let exists, exists == selection.locations.isEmpty {
                        return .done((.null, .nothing))
                    }
                    if selection.locations.isEmpty { return try add(value, at: path, in: document) }
                    let planner: EditPlanner = EditPlanner(selection.selector, values: value)
                    return try selection.changeEach { match in
                        try planner.replace(match)
                        return .done(.ok)
                    }.then { _ in try planner.finish() }.map { (.ok, .edit($0)) }
                }
            }
        }
    }

    /// Adds a member at a path that selects nothing.
    private static func add(_ value: ParsedValues, at path: Path, in document: Document) throws
        -> Sliced<DocumentRequest.Outcome>
    {
        guard path.isDefinite else {
            throw KVError(
                "ERR wrong static path: a path that adds a member must name exactly one place")
        }
        guard let (label, parent) = path.lastMember else {
            throw KVError("ERR array index out of range")
        }
        return try Selection.select(parent, in: document).then { selection in
            guard let object = selection.first, object.node.kind == .object else {
                return .done((.null, .nothing))
            }
            let planner: EditPlanner = EditPlanner(selection.selector, values: value)
            try withExtendedLifetime(label) { try planner.addMember(label.bytes, to: object) }
            return try planner.finish().map { (.ok, .edit($0)) }
        }
    }

    private static func merge(
        _ key: Key, _ path: Path, _ text: ByteBuffer, _ rules: DocumentRules, _ meter: WorkMeter
    )
        -> DocumentRequest
    {
        DocumentRequest(key: key.bytes.bytes) { document in
            try MergePatch.parse(text, meter).then { patch in
                guard let document else {
                    guard path.isRoot else { throw notAtRoot }
                    return .done((.ok, .replace(patch.original)))
                }
                return try Selection.select(path, in: document).then { selection in
                    if selection.locations.isEmpty {
                        return try add(patch.original, at: path, in: document)
                    }
                    let planner: EditPlanner = EditPlanner(selection.selector, values: patch.values)
                    return try selection.outermost().then { matches in
                        if matches.count < selection.locations.count, rules != .release3 {
                            let targets: [Int] = selection.locations.map(selection.selector.index)
                            return try NestedMerge(patch, into: targets, of: document).run().map {
                                (.ok, .replace($0))
                            }
                        }
                        return try meter.forEach(matches.indices) {
                            try patch.apply(
                                to: selection.selector.match(at: matches[$0]), with: planner)
                        }.then { try planner.finish() }.map { (.ok, .edit($0)) }
                    }
                }
            }
        }
    }

    private static func delete(_ number: UInt16, _ name: StaticString, _ summary: StaticString)
        -> CommandSpec
    {
        .documentWrite(number, name, -2, [], summary, syntax: "key [path]", check: { _ in .small })
        { call, meter in
            let (key, path): (Key, Path) = (call.key(), try call.path(meter))
            let deletesEmptyRoot: Bool = call.documentRules != .release3
            return DocumentRequest(key: key.bytes.bytes, readsDocument: !path.isRoot) { document in
                guard let document else { return .done((.integer(0), .nothing)) }
                if path.isRoot { return .done((.integer(1), .delete)) }
                return try Selection.select(path, in: document).then { selection in
                    let planner: EditPlanner = EditPlanner(selection.selector)
                    return try selection.outermost().then { matches in
                        var childCount: Int = 0
                        return try meter.forEach(matches.indices) {
                            let match: Match = selection.selector.match(at: matches[$0])
                            if match.depth == 1 { childCount += 1 }
                            return .done(try planner.remove(match))
                        }.then { try planner.finish() }.map {
                            let deletesKey: Bool =
                                deletesEmptyRoot && childCount > 0
                                && childCount == document.node(at: 0).count
                            return (
                                .integer(Int64(matches.count)), deletesKey ? .delete : .edit($0)
                            )
                        }
                    }
                }
            }
        }.notifying("json.del").loading(.documentsUnlessReplaced)
    }

    /// - Returns: Whether the value changes.
    private static func clear(_ match: Match, _ planner: EditPlanner) throws -> Bool {
        if match.node.count > 0 {
            try planner.remove(
                match.node.count, from: match.index + 1, to: match.nodes.upperBound, in: match)
            return true
        }
        guard let number = Number(match.node), number.real != 0 else { return false }
        try planner.replace(match, by: .integer, text: Number.integer(0).text)
        return true
    }
}

extension Selection {
    /// The locations of the values that are not within other selected values, each once.
    fileprivate func outermost() throws -> Sliced<[Int]> {
        guard locations.count > 1 else { return .done(Array(locations)) }
        guard locations.count <= DocumentLimits.changes else { throw DocumentError.tooManyChanges }
        let sorted: [Int] = locations.sorted { selector.index(at: $0) < selector.index(at: $1) }
        var (kept, end): ([Int], Int) = ([], 0)
        return try meter.forEach(sorted.indices) {
            let match: Match = selector.match(at: sorted[$0])
            if match.index >= end {
                kept.append(sorted[$0])
                end = match.nodes.upperBound
            }
            return .done(())
        }.map { kept }
    }
}

extension LoadPlan {
    /// For `JSON.MSET`, which needs only the documents whose paths are not the root.
    fileprivate static let documentsOfTriples: LoadPlan = .sources { call, keyspace, _ in
        var rest: CommandCall = call
        rest.position = 0
        while rest.has(3) {
            let (key, path, _): (Key, ByteView, ByteView) = (rest.key(), rest.next(), rest.next())
            if !Path.isRoot(ByteSpan(path)) { keyspace.peek(key)?.requireAll() }
        }
    }

    /// For a command that needs the old document only if its path is not the root.
    fileprivate static let documentsUnlessReplaced: LoadPlan = .wholeKeys { call in
        var rest: CommandCall = call
        rest.position = 0
        _ = rest.next()
        return !rest.isEmpty && !Path.isRoot(ByteSpan(rest.next()))
    }
}
