// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// A read whose arguments have been parsed. Calling it starts the work.
typealias DocumentQuery = () throws -> Sliced<KVReply>

extension KVAnswer {
    static func answer(
        _ query: @escaping DocumentQuery, _ meter: WorkMeter, in keyspace: borrowing Keyspace
    )
        -> KVAnswer
    {
        var rest: Sliced<KVReply>?
        return .inParts(in: keyspace) { _, steps in
            do {
                return try meter.slice(&steps) {
                    if let rest { return try rest.resume() }
                    rest = try query()
                    return rest?.value
                }.map(KVAnswer.reply)
            } catch { return .reply(.error(KVError(document: error))) }
        }
    }
}

/// The values that a path has selected in a document, and the ways in which commands reply for them.
struct Selection {
    /// A command's work on one value. The result is nil if the value has the wrong type.
    typealias Action = (Match) throws -> Sliced<KVReply?>

    let path: Path
    let selector: PathSelector
    let locations: Range<Int>

    var document: Document { selector.document }
    var meter: WorkMeter { document.meter }
    var first: Match? { locations.first.map(selector.match) }

    static func select(_ path: Path, in document: Document) throws -> Sliced<Selection> {
        let selector: PathSelector = PathSelector(document)
        return try selector.select(path).map {
            Selection(path: path, selector: selector, locations: $0)
        }
    }

    func forEach(_ body: @escaping (Match) throws -> Sliced<Void>) throws -> Sliced<Void> {
        try meter.forEach(locations) { try body(selector.match(at: $0)) }
    }

    /// The reply of a read: an array with a result for each value, or for a legacy path, the result for the first.
    /// - Parameters:
    ///   - missing: The reply if a legacy path selects nothing.
    ///   - mismatch: The error if its value has the wrong type.
    func read(missing: KVReply, mismatch: KVError, _ action: @escaping Action) throws -> Sliced<
        KVReply
    > {
        guard path.isLegacy else { return try results(of: action).map { .array($0.all) } }
        guard let first else { return .done(missing) }
        return try action(first).map { $0 ?? .error(mismatch) }
    }

    /// Runs a write's action once for each value, however often the path names it.
    /// - Returns: The result for each value, and the last that had the right type.
    func changeEach(_ action: @escaping Action) throws -> Sliced<(all: [KVReply], last: KVReply?)> {
        guard locations.count > 1 else { return try results(of: action) }
        var known: [Int: KVReply] = [:]
        return try results { match in
            if let result = known[match.index] { return .done(result) }
            return try action(match).map { result in
                guard known.count < DocumentLimits.changes else {
                    throw DocumentError.tooManyChanges
                }
                known[match.index] = result
                return result
            }
        }
    }

    private func results(of action: @escaping Action) throws -> Sliced<
        (all: [KVReply], last: KVReply?)
    > {
        var (all, last): ([KVReply], KVReply?) = ([], nil)
        var size: ReplySize = ReplySize()
        return try forEach { match in
            meter.charge(4)
            return try action(match).map { result in
                try size.add(result?.valueBytes ?? 0)
                all.append(result ?? .null)
                last = result ?? last
            }
        }.map { (all, last) }
    }
}

/// Keeps a reply with many items within the limit.
struct ReplySize {
    private(set) var free: Int = KVStore.maximumReplyBytes

    mutating func add(_ bytes: Int) throws(KVError) {
        free -= bytes + KVReply.overhead
        guard free >= 0 else { throw .replyTooLarge }
    }
}

extension DocumentRequest {
    /// A request that edits the values which a path selects in an existing document.
    /// - Parameters:
    ///   - texts: The JSON values that the action gets, and that it may insert.
    ///   - prepare: Checks those values, and returns the action.
    ///   - reply: Makes the reply of the results, and of the last one for a value of the right type.
    static func editing(
        _ key: Key, _ path: Path, values texts: [ByteBuffer] = [], _ meter: WorkMeter,
        prepare: @escaping (EditPlanner, ParsedValues) throws -> Selection.Action,
        reply: @escaping ([KVReply], KVReply?) throws -> Sliced<KVReply>
    ) -> DocumentRequest {
        DocumentRequest(key: key.bytes.bytes) { document in
            try TextParser.parse(texts, meter).then { values in
                guard let document else { throw KVError.noDocument }
                return try Selection.select(path, in: document).then { selection in
                    let planner: EditPlanner = EditPlanner(selection.selector, values: values)
                    return try selection.changeEach(try prepare(planner, values)).then {
                        try reply($0.all, $0.last)
                    }.then { answer in
                        try planner.finish().map { (answer, .edit($0)) }
                    }
                }
            }
        }
    }

    /// The same with the usual reply: all results, or for a legacy path, the last.
    /// - Parameter kind: What the values have to be, such as "an array".
    static func editing(
        _ key: Key, _ path: Path, to kind: String, values texts: [ByteBuffer] = [],
        _ meter: WorkMeter,
        prepare: @escaping (EditPlanner, ParsedValues) throws -> Selection.Action
    ) -> DocumentRequest {
        editing(key, path, values: texts, meter, prepare: prepare) { all, last in
            guard path.isLegacy else { return .done(.array(all)) }
            guard let last else { throw KVError.noPath(to: kind) }
            return .done(last)
        }
    }
}

extension Keyspace {
    /// A read of the values that a path selects.
    /// - Parameter noKey: The reply if the key does not exist.
    func query(
        _ key: Key, _ path: Path, noKey: KVReply, _ meter: WorkMeter,
        _ reply: @escaping (Selection) throws -> Sliced<KVReply>
    ) throws(KVError) -> DocumentQuery {
        guard let elements = try document(key) else { return { .done(noKey) } }
        return {
            try Selection.select(path, in: Document(StoredNodes(elements), meter)).then(reply)
        }
    }
}
