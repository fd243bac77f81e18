// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Collects the changes that a long command makes to the order of a sorted set, and makes them later, sorted by score.
///
/// No order of the members suits both trees of a sorted set. So the command goes through the index by name, and this
/// batch goes through the tree by score. The two trees disagree in between, which no reader sees: reads, snapshots and
/// moves begin only between commands. A damaged run of the index cannot be rebuilt from the tree during that time.
final class ScoreBatch {
    /// The insertion or removal of one element. Its name is in ``ScoreBatch/names``.
    private struct Edit {
        let score: UInt64
        let nameStart: UInt32
        let nameCount: UInt32
        let isRemoval: Bool

        func key(in names: ByteView) -> ElementKey {
            ElementKey(score: score, names[Int(nameStart)..<Int(nameStart) + Int(nameCount)])
        }
    }

    private enum Stage {
        case collecting
        case sorting
        case applying(count: Int)
    }

    private let key: [UInt8]
    private let database: UInt8
    private let memoryLimit: Int
    /// The tree must stay above this size, because a sorted set that becomes small loses its index.
    private let smallestTreeBytes: Int
    private var edits: MergeSort<Edit> = MergeSort()
    private var names: [UInt8] = []
    /// An upper bound for the size of the elements that the edits remove.
    private var removedBytes: Int = 0
    private var stage: Stage = .collecting

    /// The most bytes that an element has besides its name.
    private static var elementOverhead: Int { 16 }
    private static var comparisonsPerStep: Int { 32 }

    /// - Parameter call: A write with ``ElementOrder``. The result is nil unless it is one of a sorted set.
    init?(_ call: CommandCall, in store: borrowing KVStore) {
        guard let cache = store.allocator.cache, call.command.spec.group == .sortedSet,
            store.semantics.has(.exactChanges)
        else { return nil }
        var rest: CommandCall = call
        rest.position = 0
        key = rest.next().bytes
        database = call.command.database
        memoryLimit = min(1 << 30, max(cache.files.budget.bytes / 8, 2 * call.arguments.count))
        smallestTreeBytes = 4 * cache.runBytes
    }

    /// True until ``proceed(_:on:)`` has made all edits. The command must not go on meanwhile.
    var isDue: Bool { if case .collecting = stage { false } else { true } }

    // MARK: Collecting

    /// Whether the batch can take the changes of a part of the command. If not, any edits that it has become due.
    func admits(_ part: CommandCall, in store: borrowing KVStore) -> Bool {
        let treeBytes: Int = store.databases.read(database) { keyspace in
            let tree: PackedTree? = key.withView { keyspace.peek(Key($0))?.tree }
            return tree?.type == .sortedSet ? tree?.root.extent.bytes ?? 0 : 0
        }
        let partBytes: Int = part.arguments.count / CommandCall.lengthBytes * Self.elementOverhead
        let memoryBytes: Int = names.count + 2 * edits.items.count * MemoryLayout<Edit>.stride
        if treeBytes - removedBytes - partBytes > smallestTreeBytes, memoryBytes < memoryLimit {
            return true
        }
        close()
        return false
    }

    /// Records that a member's score changes. A score is nil if the member does not exist.
    func add(_ name: ByteView, from old: Double?, to new: Double?) {
        let start: UInt32 = UInt32(names.count)
        unsafe names.append(contentsOf: name.buffer)
        func add(_ score: Double, isRemoval: Bool) {
            edits.items.append(
                Edit(
                    score: ElementKey.ordered(score), nameStart: start,
                    nameCount: UInt32(name.count), isRemoval: isRemoval))
        }
        if let old {
            add(old, isRemoval: true)
            removedBytes += name.count + Self.elementOverhead
        }
        if let new { add(new, isRemoval: false) }
    }

    /// Makes the edits due, if there are any.
    func close() {
        if !edits.items.isEmpty { stage = .sorting }
    }

    // MARK: Applying

    /// Does one slice of the edits that are due.
    func proceed(_ steps: Int, on store: inout KVStore) {
        switch stage {
        case .collecting: break
        case .sorting: if sort(min(steps, 1 << 20)) { stage = .applying(count: 0) }
        case .applying(let count):
            let slice: Range<Int> = self.slice(from: count, store.sliceLength(atMost: steps))
            guard store.databases.read(database, { isReady(for: slice, in: $0) }) else { return }
            store.databases.change(database) { keyspace in
                keyspace.changeAgain(key, .sortedSet) { apply(slice, to: $0) }
            }
            stage = .applying(count: slice.upperBound)
            guard slice.upperBound == edits.items.count else { return }
            (edits, names, removedBytes, stage) = (MergeSort(), [], 0, .collecting)
        }
    }

    /// The sort is stable, so the edits of one element keep their order.
    private func sort(_ steps: Int) -> Bool {
        var comparisons: Int = steps * Self.comparisonsPerStep
        return names.withView { names in
            edits.proceed(&comparisons) { one, other, left in
                guard one.score == other.score else { return one.score < other.score }
                left -= Int(min(one.nameCount, other.nameCount)) / 256
                return one.key(in: names).name < other.key(in: names).name
            }
        }
    }

    private func slice(from start: Int, _ steps: Int) -> Range<Int> {
        var (end, left): (Int, Int) = (start, max(1, steps))
        while left > 0, end < edits.items.count {
            left -= 1 + Int(edits.items[end].nameCount) / Semantics.bytesPerStep
            end += 1
        }
        return start..<end
    }

    private func isReady(for slice: Range<Int>, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(changing: key) { elements in
            names.withView { names in
                for edit in edits.items[slice] {
                    let place: Int = elements.search(edit.key(in: names)).place
                    // Once an element is removed, a search may pass through its neighbors.
                    elements.require(max(0, place - 1)..<place + 1)
                }
            }
        }
    }

    private func apply(_ slice: Range<Int>, to tree: PackedTree) {
        names.withView { names in
            for edit in edits.items[slice] {
                let key: ElementKey = edit.key(in: names)
                let (place, old): (Int, Element?) = tree.elements.search(key)
                if !edit.isRemoval {
                    key.withElement(tree.type, for: tree) { tree.insert($0, at: place) }
                } else if old != nil {
                    // The element is missing only if its run could not be read.
                    tree.remove(at: place)
                }
            }
        }
    }
}

extension PackedTree {
    /// Leaves the change of a member's position to the ``ScoreBatch`` of the current command, if it has one.
    /// - Returns: False if the caller has to make the change.
    @inline(__always)
    func postponeChange(of name: ByteView, from old: Double?, to new: Double?) -> Bool {
        root.withoutCounting { $0.allocator.isTiered } && addToBatch(name, from: old, to: new)
    }

    @inline(never)
    private func addToBatch(_ name: ByteView, from old: Double?, to new: Double?) -> Bool {
        guard let batch = allocator.cache?.scoreBatch else { return false }
        batch.add(name, from: old, to: new)
        isChanged = true
        return true
    }
}
