// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// The part of a JSON write that applies to one key.
struct DocumentRequest {
    enum Change {
        case nothing
        case delete
        case replace(ParsedValues)
        case edit(Edit)
    }

    typealias Outcome = (reply: KVReply, change: Change)

    let key: [UInt8]
    /// False if the request only asks whether there is a document. It then gets an empty one, and a cold one stays on disk.
    var readsDocument: Bool = true
    /// Finds the reply and the change. The document is nil if the key does not exist.
    let plan: (Document?) throws -> Sliced<Outcome>
}

/// Runs a write of documents in slices. Each request is planned in full before it changes anything, so an error changes nothing.
///
/// The requests of `JSON.MSET` change copies, which replace the keys when the last one has succeeded.
final class DocumentUpdate: LongWork {
    typealias Planner = @Sendable (inout CommandCall, WorkMeter) throws -> DocumentRequest

    private enum Write {
        case nothing, delete
        case replace(PackedTree)
        case splice(SpliceRun)
    }

    private enum Stage {
        case starting(DocumentRequest)
        case planning([UInt8], Sliced<(KVReply, Write)>)
        case writing([UInt8], Write)
        /// The next request is read, or the next copy replaces its key.
        case continuing
    }

    /// Meters the work. One step of a write stands for changing an element, which takes as long as reading several
    /// nodes.
    private let meter: WorkMeter = WorkMeter(scale: 8)
    private let planner: Planner
    private var stage: Stage
    private var reply: KVReply = .ok
    /// The arguments of further requests; nil if the command has only one.
    private var rest: KeptArguments?
    private var copies: [[UInt8]: PackedTree] = [:]
    private var copiedKeys: [[UInt8]] = []
    /// The bytes of the nodes that have been written to the copies.
    private var writtenBytes: Int = 0

    /// The limit of `writtenBytes`. A short command can write a long value to many places.
    private static var maximumWrittenBytes: Int { 256 << 20 }

    init(_ call: inout CommandCall, in keyspace: borrowing Keyspace, _ planner: @escaping Planner)
        throws(KVError)
    {
        self.planner = planner
        call.semantics = keyspace.semantics
        do {
            stage = .starting(try planner(&call, meter))
            guard call.isEmpty || call.command.spec.keys.step > 1 else {
                throw KVError.wrongArity(call.command)
            }
        } catch {
            keyspace.lookups.pass(meter.total)
            throw KVError(document: error)
        }
        if !call.isEmpty { rest = KeptArguments(call) }
    }

    func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        // A script begins a command with no steps, and is charged only for the later slices.
        guard steps > 0 else { return nil }
        do {
            return try meter.slice(&steps) { try run(on: &keyspace) } ? reply : nil
        } catch {
            // unordered: the order of deferred frees is not part of the state.
            for tree in copies.values { keyspace.shards.removedNodes.add(tree.takeAll()) }
            return .error(KVError(document: error))
        }
    }

    /// - Returns: Whether the command is complete.
    private func run(on keyspace: inout Keyspace) throws -> Bool {
        while meter.hasSteps {
            switch exchange(&stage, with: .continuing) {
            case .starting(let request):
                let plan: Sliced<(KVReply, Write)> = try begin(request, in: &keyspace)
                stage = .planning(request.key, plan)
            case .planning(let key, let plan):
                guard let (answer, write) = try plan.resume() else {
                    stage = .planning(key, plan)
                    return false
                }
                if rest == nil { reply = answer }
                stage = .writing(key, write)
            case .writing(let key, let write):
                if let unfinished = apply(write, to: key, in: &keyspace) {
                    stage = .writing(key, unfinished)
                } else if rest == nil {
                    return true
                }
            case .continuing:
                meter.charge(16)
                if rest?.isEmpty == false {
                    let semantics: Semantics = keyspace.semantics
                    let next: Result<DocumentRequest, any Error>? = rest?.take { call in
                        call.semantics = semantics
                        return Result { try planner(&call, meter) }
                    }
                    if let next { stage = .starting(try next.get()) }
                } else {
                    guard let key = copiedKeys.popLast(), let tree = copies.removeValue(forKey: key)
                    else { return true }
                    keyspace.replaceDocument(key, with: tree)
                }
            }
        }
        return false
    }

    private func begin(_ request: DocumentRequest, in keyspace: inout Keyspace) throws
        -> Sliced<(KVReply, Write)>
    {
        meter.charge(8 + request.key.count / 32)
        let entry: Entry? = request.key.withView { keyspace.find(Key($0))?.entry }
        guard entry?.hasType(.json) ?? true else { throw KVError.wrongType }
        let elements: Elements? =
            copies[request.key]?.elements
            ?? entry.map {
                request.readsDocument ? $0.elements(of: .json) : Elements(.json, page: .empty)
            }
        let document: Document? = elements.map { Document(StoredNodes($0), meter) }
        let allocator: SlabAllocator = keyspace.allocator
        return try request.plan(document).then { [self] reply, change in
            switch change {
            case .nothing: return .done((reply, .nothing))
            case .delete: return .done((reply, .delete))
            case .replace(let values):
                try countWritten(values.byteCount)
                return try DocumentBuilder.build(values, in: allocator, meter).map {
                    (reply, .replace($0))
                }
            case .edit(let edit):
                guard let document, !edit.splices.isEmpty else { return .done((reply, .nothing)) }
                let run: SpliceRun? = SpliceRun(edit, of: document)
                try countWritten(run == nil ? edit.byteCount : edit.insertedBytes)
                if let run { return .done((reply, .splice(run))) }
                return try DocumentBuilder.build(document, with: edit, in: allocator).map {
                    (reply, .replace($0))
                }
            }
        }
    }

    private func countWritten(_ bytes: Int) throws(KVError) {
        writtenBytes += bytes
        guard writtenBytes <= Self.maximumWrittenBytes else {
            throw KVError(
                "TOOLARGE the command would write more than \(Self.maximumWrittenBytes) bytes; split it into smaller commands"
            )
        }
    }

    /// - Returns: What is left to do.
    private func apply(_ write: Write, to key: [UInt8], in keyspace: inout Keyspace) -> Write? {
        switch write {
        case .nothing: break
        case .delete: key.withView { keyspace.remove(Key($0)) }
        case .replace(let tree) where rest == nil: keyspace.replaceDocument(key, with: tree)
        case .replace(let tree): keep(tree, as: key, in: keyspace)
        case .splice(var run):
            if rest != nil, copies[key] == nil,
                let tree = key.withView({ keyspace.peek(Key($0))?.tree })
            {
                keep(PackedTree(sharing: tree), as: key, in: keyspace)
            }
            let isComplete: Bool =
                copies[key].map { run.proceed(on: $0, meter) }
                ?? keyspace.changeAgain(key, .json) { run.proceed(on: $0, meter) }
            return isComplete ? nil : .splice(run)
        }
        return nil
    }

    private func keep(_ tree: PackedTree, as key: [UInt8], in keyspace: borrowing Keyspace) {
        if let old = copies.updateValue(tree, forKey: key) {
            keyspace.shards.removedNodes.add(old.takeAll())
        } else {
            copiedKeys.append(key)
        }
    }
}

extension Keyspace {
    /// Gives a key another document, and keeps its TTL.
    fileprivate mutating func replaceDocument(_ name: [UInt8], with tree: PackedTree) {
        name.withView { bytes in
            let key: Key = Key(bytes)
            let deadline: Int64? = peek(key).flatMap { $0.hasDeadline ? $0.deadline : nil }
            replace(key, with: tree, deadline: deadline)
        }
    }
}
