// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// Adds or looks up many items in a filter that may be cold, with one ``BloomSweep`` after the other.
///
/// Item by item, almost every bit would load a run, and write it again. The replies and the bits are the same either
/// way, but the steps are not. So scripts, whose steps all members must count alike, never use it.
struct BloomBatch {
    private enum Stage { case hashing, sweeping, growing, done }

    private let isAdding: Bool
    private var header: BloomHeader
    private var items: KeptArguments
    /// For each item, whether it was added, or in a lookup whether it was found.
    private var answers: [Bool] = []
    /// The error for the item that follows the last answer.
    private var refusal: KVError?
    /// The items that are in none of the layers before `layer`, and have not been added.
    private var open: ArraySlice<BloomSweep.Candidate> = []
    private var layer: Int = 0
    private var sweep: BloomSweep?
    private var stage: Stage = .hashing

    /// Whether a batch is worthwhile for `count` items.
    /// - Parameter header: That of the filter after the command, at its largest.
    static func suits(
        _ call: CommandCall, count: Int, _ header: BloomHeader, in keyspace: borrowing Keyspace
    ) -> Bool {
        guard let cache = keyspace.allocator.cache, call.turn == 0 else { return false }
        let hashCount: Int = header.layers.reduce(0) { $0 + Int($1.hashCount) }
        return header.byteCount > 4 * cache.runBytes
            && count * hashCount > CollectionPlan.lookupsPerSlice
    }

    init(adding isAdding: Bool, _ items: KeptArguments, _ header: BloomHeader) {
        (self.isAdding, self.items, self.header) = (isAdding, items, header)
    }

    /// Accesses the blocks of the next slice.
    func probe(_ elements: Elements, steps: Int) {
        sweep?.probe(elements, steps: steps)
        guard stage == .growing, let item = open.first?.item else { return }
        var lookups: Int = 0
        (try? BloomFilter(elements))?.probeAddition(of: item, lookups: &lookups)
    }

    /// - Returns: The reply, once all items are done.
    mutating func proceed(_ steps: inout Int, on filter: BloomSweep.Filter) -> KVReply? {
        // Each stage needs its own probe, unless the caller cannot pause.
        repeat {
            switch stage {
            case .hashing: hash(&steps)
            case .sweeping: if sweep?.proceed(&steps, on: filter) == true { endSweep(in: filter) }
            case .growing: grow(filter, &steps)
            case .done: break
            }
        } while stage != .done && steps > 1 << 32
        guard stage == .done else { return nil }
        return .array(answers.map(KVReply.boolean) + (refusal.map { [.error($0)] } ?? []))
    }

    private mutating func hash(_ steps: inout Int) {
        var rest: KeptArguments = items
        rest.take { call in
            while steps > 0, !call.isEmpty {
                let item: ByteView = call.next()
                open.append((BloomFilter.Item(item), answers.count))
                answers.append(false)
                steps -= 1 + item.count / Semantics.bytesPerStep
            }
        }
        items = rest
        if items.isEmpty { beginLayer() }
    }

    /// The number of items that the current layer still takes.
    private var freeCount: Int {
        guard isAdding, layer == header.layers.count - 1 else { return 0 }
        return max(0, Int(header.layers[layer].capacity) - Int(header.layers[layer].itemCount))
    }

    private mutating func beginLayer() {
        guard !open.isEmpty else { return stage = .done }
        guard layer < header.layers.count else { return stage = isAdding ? .growing : .done }
        begin(freeCount == 0 ? .lookup : open.count <= freeCount ? .addition : .trial, of: open)
    }

    private mutating func begin(
        _ mode: BloomSweep.Mode, of candidates: ArraySlice<BloomSweep.Candidate>
    ) {
        sweep = BloomSweep(mode, of: candidates, in: BloomFilter.Layer(layer, of: header))
        stage = .sweeping
    }

    private mutating func endSweep(in filter: BloomSweep.Filter) {
        guard let sweep = sweep.take() else { return }
        switch sweep.mode {
        case .lookup:
            for (candidate, isNew) in zip(open, sweep.isNew) where !isNew && !isAdding {
                answers[candidate.position] = true
            }
            open = ArraySlice(zip(open, sweep.isNew).lazy.filter { $0.1 }.map { $0.0 })
            layer += 1
        case .trial:
            let firstExcess: Int? = sweep.isNew.indices.filter { sweep.isNew[$0] }
                .dropFirst(freeCount).first
            return begin(.addition, of: open.prefix(firstExcess ?? open.count))
        case .addition:
            for (candidate, isNew) in zip(open, sweep.isNew) where isNew {
                answers[candidate.position] = true
                header.layers[layer].itemCount += 1
            }
            open = open.dropFirst(sweep.isNew.count)
            if sweep.isNew.contains(true), case .writing(let tree) = filter {
                BloomFilter.store(header: header.bytes, in: tree)
            }
        }
        beginLayer()
    }

    /// Adds one item to a full filter, which gets another layer for it.
    private mutating func grow(_ filter: BloomSweep.Filter, _ steps: inout Int) {
        guard case .writing(let tree) = filter, let (item, position) = open.popFirst() else {
            return stage = .done
        }
        var lookups: Int = 0
        defer { steps -= lookups }
        do throws(KVError) {
            answers[position] = try BloomFilter.add(item, to: tree, lookups: &lookups)
            header = try BloomFilter(tree.elements).header()
            beginLayer()
        } catch {
            answers.removeSubrange(position...)
            (refusal, stage) = (error, .done)
        }
    }
}
