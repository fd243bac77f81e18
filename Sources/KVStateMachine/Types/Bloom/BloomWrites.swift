// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

enum BloomWrites: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            710, "bf.reserve", -4, [.denyoom, .fast], .bloom, since: "1.0.0",
            "Create an empty Bloom filter",
            syntax: "key error-rate capacity [EXPANSION expansion] [NONSCALING]",
            from: .bloomFilters,
            check: afterKey { call throws(KVError) in
                _ = try BloomParameters(reserving: &call).header()
            }
        ) { keyspace, call throws(KVError) in
            let key: Key = call.key()
            let header: BloomHeader = try BloomParameters(reserving: &call).header()
            return try keyspace.change(key, .bloom) { tree throws(KVError) in
                guard tree.isEmpty else { throw .filterExists }
                BloomFilter.store(header: header.bytes, in: tree)
                return .ok
            }
        }.keyFlags("RW insert").loading(.collection(.bloom) { _, _ in }),
        .write(
            711, "bf.add", 3, [.denyoom, .expands], .bloom, since: "1.0.0",
            "Add an item to a Bloom filter", syntax: "key item", complexity: complexity,
            from: .bloomFilters
        ) { keyspace, call throws(KVError) in
            let (key, item): (Key, ByteView) = (call.key(), call.next())
            var lookups: Int = 0
            defer { keyspace.charge(elements: lookups, bytes: item.count) }
            return try keyspace.change(key, .bloom) { tree throws(KVError) in
                if tree.isEmpty {
                    BloomFilter.store(header: try BloomParameters().header().bytes, in: tree)
                }
                return .boolean(try BloomFilter.add(.init(item), to: tree, lookups: &lookups))
            }
        }.keyFlags("RW insert").loading(loads),
        .longWrite(
            712, "bf.madd", -3, [.denyoom, .expands], .bloom, since: "1.0.0",
            "Add items to a Bloom filter", syntax: "key item [item ...]", complexity: complexity,
            from: .bloomFilters, check: { .elements($0.count) }
        ) { keyspace, call throws(KVError) in
            let key: Key = call.key()
            return try ItemAddition(to: key, BloomParameters(), call, in: &keyspace)
        }.keyFlags("RW insert").loading(loads),
        .longWrite(
            713, "bf.insert", -4, [.denyoom, .expands], .bloom, since: "1.0.0",
            "Add items to a Bloom filter, and create it with the given parameters if necessary",
            syntax:
                "key [CAPACITY capacity] [ERROR error-rate] [EXPANSION expansion] [NOCREATE] [NONSCALING] ITEMS item [item ...]",
            complexity: complexity, from: .bloomFilters,
            check: { call throws(KVError) in
                _ = call.next()
                _ = try BloomParameters(inserting: &call)
                return .elements(call.count)
            }
        ) { keyspace, call throws(KVError) in
            let key: Key = call.key()
            let parameters: BloomParameters = try BloomParameters(inserting: &call)
            return try ItemAddition(to: key, parameters, call, in: &keyspace)
        }.keyFlags("RW insert")
            .loading(
                .collection(.bloom) { plan, rest in
                    guard (try? BloomParameters(inserting: &rest)) != nil else { return }
                    ItemAddition.probe(&rest, plan.elements, steps: CollectionPlan.lookupsPerSlice)
                }),
    ]

    static var complexity: StaticString {
        "O(K) for each item, where K is the number of hashes of all layers."
    }

    private static var loads: LoadPlan {
        .collection(.bloom) { plan, rest in
            ItemAddition.probe(&rest, plan.elements, steps: CollectionPlan.lookupsPerSlice)
        }
    }
}

/// Adds items in slices. As in Redis, the reply ends with an error at the first item that does not fit.
private struct ItemAddition: LongWork {
    private let key: [UInt8]
    private var items: KeptArguments
    private var replies: [KVReply] = []
    /// nil if the items are added one by one.
    private var batch: BloomBatch?

    init(
        to key: Key, _ parameters: BloomParameters, _ items: CommandCall,
        in keyspace: inout Keyspace
    ) throws(KVError) {
        (self.key, self.items) = (key.bytes.bytes, KeptArguments(items))
        let count: Int = items.count
        var steps: Int = 0
        defer { keyspace.charge(elements: steps) }
        let (header, grown): (BloomHeader, BloomHeader) = try keyspace.change(key, .bloom) {
            tree throws(KVError) in
            guard !tree.isEmpty || parameters.mayCreate else { throw .noFilter }
            let header: BloomHeader =
                try tree.isEmpty ? parameters.header() : BloomFilter(tree.elements).header()
            let grown: BloomHeader = try BloomCost.checkAddition(
                of: count, to: header, steps: &steps)
            if tree.isEmpty { BloomFilter.store(header: header.bytes, in: tree) }
            return (header, grown)
        }
        guard BloomBatch.suits(items, count: count, grown, in: keyspace) else { return }
        batch = BloomBatch(adding: true, self.items, header)
    }

    static func probe(_ items: inout CommandCall, _ elements: Elements, steps: Int) {
        guard let filter = try? BloomFilter(elements) else { return }
        var lookups: Int = 0
        while lookups < steps, !items.isEmpty {
            filter.probeAddition(of: BloomFilter.Item(items.next()), lookups: &lookups)
        }
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(changing: key) { elements in
            if let batch { return batch.probe(elements, steps: steps) }
            var rest: KeptArguments = items
            rest.take { Self.probe(&$0, elements, steps: steps) }
        }
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        guard steps > 0 else { return nil }
        if var batch = batch.take() {
            defer { self.batch = batch }
            return keyspace.changeAgain(key, .bloom) { batch.proceed(&steps, on: .writing($0)) }
        }
        var (lookups, added, isRefused): (Int, [KVReply], Bool) = (0, [], false)
        let limit: Int = steps
        keyspace.changeAgain(key, .bloom) { tree in
            items.take { call in
                while lookups < limit, !call.isEmpty, !isRefused {
                    let item: ByteView = call.next()
                    lookups += item.count / Semantics.bytesPerStep
                    do throws(KVError) {
                        added.append(
                            .boolean(try BloomFilter.add(.init(item), to: tree, lookups: &lookups)))
                    } catch {
                        added.append(.error(error))
                        isRefused = true
                    }
                }
            }
        }
        steps -= lookups
        replies += added
        return items.isEmpty || isRefused ? .array(replies) : nil
    }
}
