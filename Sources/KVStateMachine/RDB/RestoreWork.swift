// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftRDB

/// Runs `RESTORE`: builds the value beside the store, element by element, and replaces the key only when all of it is valid.
///
/// What ``RDBPayloadDecoder`` accepts, and the work that it reports, are replicated behavior.
final class RestoreWork: LongWork {
    private let key: [UInt8]
    private let deadline: Int64?
    private var decoder: RDBPayloadDecoder
    private var string: [UInt8]?
    private var tree: PackedTree?
    private var stream: StreamRestorer?
    /// The bytes of the elements so far, each with ``elementBytes`` more.
    private var restoredBytes: Int = 0

    /// Compression and shared field names let a short payload stand for far more data than this.
    static let maximumBytes: Int = 256 << 20
    private static let elementBytes: Int = 16
    private static let limits: RDBLimits = RDBLimits(
        stringBytes: KVStore.maximumValueBytes, packedBytes: KVStore.maximumValueBytes,
        entryFields: KVStore.maximumUnslicedArguments / 2)

    init(_ key: [UInt8], deadline: Int64?, payload: [UInt8]) throws(KVError) {
        self.key = key
        self.deadline = deadline
        do throws(RDBError) { decoder = try RDBPayloadDecoder(payload, limits: Self.limits) } catch
        {
            throw KVError(error)
        }
    }

    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool {
        // The pending entries of a stream come in no useful order.
        let pinned: PinnedValues =
            stream?.hasGroups == true
            ? .all : store.pinned(whileBuilding: tree, otherwise: .nothing)
        return store.prepareSlice(keeping: pinned) {
            guard let tree, tree.hasColdRuns else { return }
            let elements: Elements = tree.elements
            elements.probeChange()
            if elements.type == .hash { elements.probeHash(at: store.now) }
            guard elements.type != .list, elements.type != .stream else { return }
            var (trial, left): (RDBPayloadDecoder, Int) = (decoder, steps)
            while left > 0, let element = try? trial.next() {
                left -= element.steps + element.byteCount / 1024
                element.probe(in: elements)
            }
        }
    }

    func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        do throws(KVError) {
            while steps > 0 {
                let before: Int = decoder.work + restoredBytes
                guard let element = try nextElement() else { return try finish(in: &store) }
                restoredBytes += element.byteCount + Self.elementBytes * element.stringCount
                if case .stream(let part) = element {
                    restoredBytes += stream?.extraBytes(for: part) ?? 0
                }
                steps -= element.steps + (decoder.work + restoredBytes - before) / 1024
                guard max(restoredBytes, decoder.work) <= Self.maximumBytes else {
                    throw KVError(
                        "TOOLARGE the restored value exceeds the limit of \(Self.maximumBytes) bytes; write it in parts"
                    )
                }
                try add(element, in: store)
            }
            return nil
        } catch {
            store.shards.removedNodes.add((tree?.takeAll() ?? []) + (stream?.takeScratch() ?? []))
            return .error(error)
        }
    }

    private func nextElement() throws(KVError) -> RDBElement? {
        do throws(RDBError) { return try decoder.next() } catch { throw KVError(error) }
    }

    private func add(_ element: RDBElement, in store: borrowing KVStore) throws(KVError) {
        let isNew: Bool
        switch element {
        case .progress: return
        case .unsupported(let reason): throw KVError("ERR Bad data format: \(reason)")
        case .string(let bytes): return string = bytes
        case .listItem(let item):
            let list: PackedTree = tree(.list, in: store.allocator)
            return item.withView { item in
                ElementKey(inOrder: item).withElement(.list) { list.insert($0, at: list.count) }
            }
        case .setMember(let member):
            let set: PackedTree = tree(.set, in: store.allocator)
            isNew = member.withView { set.put($0) }
        case .scoredMember(let member, let score):
            let set: PackedTree = tree(.sortedSet, in: store.allocator)
            isNew = member.withView { member in
                guard set.elements.score(of: member) == nil else { return false }
                set.setScore(of: member, from: nil, to: score)
                return true
            }
        case .field(let name, let value, let expiry):
            let hash: HashEditor = HashEditor(tree(.hash, in: store.allocator), now: store.now)
            isNew = name.withView { name in value.withView { hash.set(name, $0, deadline: expiry) }
            }
        case .stream(let part):
            let stream: StreamRestorer =
                stream ?? StreamRestorer(tree(.stream, in: store.allocator))
            self.stream = stream
            return try stream.add(part)
        }
        guard isNew else { throw .badPayload }
    }

    private func tree(_ type: KVType, in allocator: SlabAllocator) -> PackedTree {
        let tree: PackedTree = tree ?? PackedTree(type, in: allocator)
        self.tree = tree
        return tree
    }

    private func finish(in store: inout KVStore) throws(KVError) -> KVReply {
        // A collection without elements is invalid. A hash whose fields have all expired is valid, and leaves no key.
        guard string != nil || tree != nil else { throw .badPayload }
        try stream?.endGroup()
        key.withView { bytes in
            let key: Key = Key(bytes)
            if let position = store.find(key) {
                store.remove(key, at: position)
            }
            if let deadline, deadline <= store.now {
                store.shards.removedNodes.add(tree?.takeAll() ?? [])
            } else if let tree {
                store.shards[key.hash].store(
                    tree, key, at: nil, deadline: deadline, revision: store.revision)
            } else {
                string?.withView { store.store(key, at: nil, $0, deadline: deadline) }
            }
        }
        return .ok
    }
}

extension RDBElement {
    /// The bytes of the element's names and values.
    fileprivate var byteCount: Int {
        switch self {
        case .string(let bytes), .listItem(let bytes), .setMember(let bytes),
            .scoredMember(let bytes, _):
            bytes.count
        case .field(let name, let value, _): name.count + value.count
        case .stream(.entry(_, let fields)): fields.reduce(0) { $0 + $1.count }
        case .stream, .unsupported, .progress: 0
        }
    }

    /// Reaches for the place of the element in a set, a sorted set or a hash.
    fileprivate func probe(in elements: Elements) {
        switch self {
        case .setMember(let member): _ = member.withView { elements.find($0) != nil }
        case .scoredMember(let member, let score):
            member.withView { elements.probeMember($0) { _ in score } }
        case .field(let name, _, let expiry):
            name.withView { elements.probeField($0, expiringAt: expiry) }
        case .string, .listItem, .stream, .unsupported, .progress: break
        }
    }

    fileprivate var stringCount: Int {
        if case .stream(.entry(_, let fields)) = self { fields.count } else { 1 }
    }

    /// The cost of adding the element to a tree, without its bytes.
    fileprivate var steps: Int {
        switch self {
        case .string, .listItem, .setMember, .unsupported, .progress: 1
        case .scoredMember, .field: 2
        case .stream(.entry): 1 + stringCount / 8
        case .stream: 8
        }
    }
}
