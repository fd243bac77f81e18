// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

extension DataType {
    /// Each element is one ``Node`` of the document.
    static var json: DataType { DataType(number: 7, layout: .sequence) }
}

extension TypeDescriptor {
    static let json: TypeDescriptor = TypeDescriptor(
        .json, name: "ReJSON-RL",
        commands: DocumentWrites.all + DocumentReads.all + DocumentScalars.all + DocumentArrays.all,
        isValid: { Node(record: ByteSpan($0.bytes)) != nil }, rdb: .json)
}

extension CommandSpec.Group {
    package static var json: Self { Self("json", .json, events: .modules) }
}

extension CommandSpec {
    /// An entry for a command that reads a document.
    static func documentRead(
        _ number: UInt16, _ name: StaticString, _ arity: Int, since: StaticString = "1.0.0",
        _ summary: StaticString, syntax: StaticString, keys: KeyPositions = .one,
        check: @escaping Check = { $0.documentAnswerSize() },
        plan:
            @escaping @Sendable (borrowing Keyspace, inout CommandCall, WorkMeter) throws ->
            DocumentQuery
    ) -> CommandSpec {
        .read(
            number, name, arity, [], .json, since: since, summary, syntax: syntax, keys: keys,
            complexity: documentComplexity, from: .json, check: check
        ) { keyspace, call throws(KVError) in
            let meter: WorkMeter = WorkMeter()
            // During an upgrade, a path has to select the same values for a read as for a write.
            call.semantics =
                call.isLogged
                ? keyspace.semantics
                : Semantics(max(keyspace.clock.version, keyspace.clock.reportedVersion))
            do {
                let query: DocumentQuery = try plan(keyspace, &call, meter)
                guard call.isEmpty else { throw KVError.wrongArity(call.command) }
                return .answer(query, meter, in: keyspace)
            } catch {
                keyspace.lookups.pass(meter.total)
                throw KVError(document: error)
            }
        }
    }

    /// An entry for a command that changes documents.
    /// - Parameter plan: Takes the arguments for one key, that key included.
    static func documentWrite(
        _ number: UInt16, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        since: StaticString = "1.0.0", _ summary: StaticString, syntax: StaticString,
        keys: KeyPositions = .one, check: @escaping Check = { $0.documentAnswerSize() },
        from feature: StoreFeature = .json, plan: @escaping DocumentUpdate.Planner
    ) -> CommandSpec {
        .longWrite(
            number, name, arity, flags, .json, since: since, summary, syntax: syntax, keys: keys,
            complexity: documentComplexity, from: feature, check: check
        ) { keyspace, call throws(KVError) in try DocumentUpdate(&call, in: keyspace, plan) }
        .notifying(
            onRemoval: .event)
    }

    private static var documentComplexity: StaticString {
        "O(N) where N is the number of values that the path passes, and that are sent or returned."
    }
}
