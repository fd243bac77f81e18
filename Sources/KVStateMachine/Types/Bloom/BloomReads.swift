// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

enum BloomReads: CommandFamily {
    static let all: [CommandSpec] = [
        .read(
            714, "bf.exists", 3, .fast, .bloom, since: "1.0.0",
            "Check whether an item may have been added to a Bloom filter", syntax: "key item",
            complexity: BloomWrites.complexity, from: .bloomFilters
        ) { keyspace, call in
            // As in Redis, a key of another type has no items.
            let filter: BloomFilter? = try? keyspace.filter(call.key())
            let item: ByteView = call.next()
            var lookups: Int = 0
            defer { keyspace.charge(elements: lookups, bytes: item.count) }
            return .reply(.boolean(filter?.contains(.init(item), lookups: &lookups) ?? false))
        },
        .read(
            715, "bf.mexists", -3, .fast, .bloom, since: "1.0.0",
            "Check whether each of several items may have been added to a Bloom filter",
            syntax: "key item [item ...]", complexity: BloomWrites.complexity, from: .bloomFilters,
            check: { .elements($0.count) }
        ) { keyspace, call throws(KVError) in
            let elements: Elements? = try? keyspace.elements(of: call.key(), .bloom)
            var mostLookups: Int = .max
            if let elements, let header = try? BloomFilter(elements).header() {
                keyspace.charge(elements: header.layers.count)
                let count: Int = call.count
                try BloomCost.checkLookup(of: count, in: header)
                mostLookups = count * header.layers.reduce(1) { $0 + Int($1.hashCount) }
                if keyspace.hasColdValues,
                    BloomBatch.suits(call, count: count, header, in: keyspace)
                {
                    let batch: BloomBatch = BloomBatch(adding: false, KeptArguments(call), header)
                    return lookUp(batch, in: elements, keyspace)
                }
            }
            return lookUp(
                call, in: elements ?? Elements(.bloom, page: .empty), mostLookups, keyspace)
        },
        .read(
            716, "bf.card", 2, .fast, .bloom, since: "2.4.4",
            "Count the items that were found to be new when they were added to a Bloom filter",
            syntax: "key", from: .bloomFilters
        ) { keyspace, call throws(KVError) in
            .reply(.integer(Int64(clamping: try keyspace.filter(call.key())?.itemCount ?? 0)))
        },
        .read(
            717, "bf.info", -2, .fast, .bloom, since: "1.0.0", "Describe a Bloom filter",
            syntax: "key [CAPACITY|SIZE|FILTERS|ITEMS|EXPANSION]", from: .bloomFilters
        ) { keyspace, call throws(KVError) in
            guard !call.has(3) else { throw .wrongArity(call.command) }
            guard let header = try keyspace.filter(call.key())?.header() else { throw .noFilter }
            keyspace.charge(elements: header.layers.count)
            return .reply(try info(header, field: call.isEmpty ? nil : call.next()))
        },
        .read(
            718, "bf.debug", 2, .fast, .bloom, since: "1.0.0",
            "Describe the layers of a Bloom filter", syntax: "key", from: .bloomFilters,
            check: answersValues
        ) { keyspace, call throws(KVError) in
            guard let header = try keyspace.filter(call.key())?.header() else { throw .noFilter }
            keyspace.charge(elements: 16 * header.layers.count)
            let lines: [String] = header.layers.map {
                "bytes:\($0.byteCount) bits:\($0.bitCount) hashes:\($0.hashCount) hashwidth:64"
                    + " capacity:\($0.capacity) size:\($0.itemCount) ratio:\($0.errorRate)"
            }
            return .reply(
                .array((["size:\(header.itemCount)"] + lines).map { .bytes(Array($0.utf8)) }))
        },
    ]

    private static func lookUp(
        _ call: CommandCall, in elements: Elements, _ mostLookups: Int,
        _ keyspace: borrowing Keyspace
    ) -> KVAnswer {
        var items: KeptArguments = KeptArguments(call)
        var replies: [KVReply] = []
        func take(_ items: inout KeptArguments, _ steps: Int, _ body: (Bool) -> Void) -> Int {
            let filter: BloomFilter? = try? BloomFilter(elements)
            var lookups: Int = 0
            items.take { call in
                while lookups < steps, !call.isEmpty {
                    let item: ByteView = call.next()
                    lookups += 1 + item.count / Semantics.bytesPerStep
                    body(filter?.contains(.init(item), lookups: &lookups) ?? false)
                }
            }
            return lookups
        }
        return .inParts(
            in: keyspace, firstSteps: elements.firstSliceSteps(for: call),
            expectedSteps: mostLookups
        ) { _, steps in
            steps -= take(&items, steps) { replies.append(.boolean($0)) }
            return items.isEmpty ? .reply(.array(replies)) : nil
        } isReady: { keyspace, steps in
            keyspace.prepareSlice(reading: elements) {
                var rest: KeptArguments = items
                _ = take(&rest, steps) { _ in }
            }
        }
    }

    private static func lookUp(
        _ start: BloomBatch, in elements: Elements, _ keyspace: borrowing Keyspace
    ) -> KVAnswer {
        var batch: BloomBatch = start
        return .inParts(in: keyspace) { _, steps in
            batch.proceed(&steps, on: .reading(elements)).map(KVAnswer.reply)
        } isReady: { keyspace, steps in
            keyspace.prepareSlice(reading: elements) { batch.probe(elements, steps: steps) }
        }
    }

    private static func info(_ header: BloomHeader, field: ByteView?) throws(KVError) -> KVReply {
        let capacity: UInt64 = header.layers.reduce(0) { $0 + $1.capacity }
        let rows: [(field: StaticString, label: String, value: KVReply)] = [
            ("CAPACITY", "Capacity", .integer(Int64(capacity))),
            // Report the memory that Redis would use for this filter.
            ("SIZE", "Size", .integer(Int64(32 + 64 * header.layers.count + header.byteCount))),
            ("FILTERS", "Number of filters", .integer(Int64(header.layers.count))),
            ("ITEMS", "Number of items inserted", .integer(Int64(header.itemCount))),
            (
                "EXPANSION", "Expansion rate",
                header.options.contains(.nonScaling) ? .null : .integer(Int64(header.expansion))
            ),
        ]
        let chosen: [KVReply] = rows.filter { field?.matches($0.field) ?? true }.flatMap {
            [.marked(Array($0.label.utf8), .status), $0.value]
        }
        guard field != nil else { return .grouped(chosen, .map) }
        guard let value = chosen.last else { throw KVError("ERR Invalid information value") }
        return .grouped([.array([value]), .grouped(chosen, .map), .null], .keyed)
    }
}
