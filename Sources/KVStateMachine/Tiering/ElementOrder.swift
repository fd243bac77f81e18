// SPDX-License-Identifier: Apache-2.0

/// Sorts the elements of a long write to a set, a hash or a sorted set by the hashes of their names. It works in slices.
///
/// That is the order of the tree in which the write looks them up, so it loads and writes each run of that tree once.
/// The result of the write stays the same, because elements with the same name keep their order.
struct ElementOrder {
    /// The arguments in their new order; nil if they have to stay as they are.
    private var arguments: [UInt8]?
    private let headEnd: Int
    private let argumentsPerElement: Int
    /// The elements end after this many, or with the arguments.
    private let maximumCount: Int
    /// The offset of each element that is collected, and that of the next one.
    private var offsets: [UInt32]
    /// For each element, the hash of its name and its index, in 32 bits each.
    private var elements: MergeSort<UInt64> = MergeSort()
    private var copiedCount: Int = 0
    private var distinctCount: Int = 0

    private static var comparisonsPerStep: Int { 32 }
    private static var elementsPerStep: Int { 8 }

    /// For a write that runs in parts; nil if it is of another kind, or if its collection stays in memory anyway.
    init?(_ call: CommandCall, in store: borrowing KVStore) {
        let spec: CommandSpec = call.command.spec
        guard let cache = store.allocator.cache, call.command.kind == .write,
            spec.keys.argumentsPerElement > 0, [.set, .hash, .sortedSet].contains(spec.group),
            store.semantics.has(.boundedWork), !call.arguments.isLong,
            call.has(SmallHash.maximumFields)
        else { return nil }
        var rest: CommandCall = call
        rest.position = 0
        let key: Key = rest.key()
        let storedBytes: Int = store.databases.read(call.command.database) {
            $0.storedEntry(key)?.contentBytes ?? 0
        }
        guard storedBytes + call.arguments.count > cache.wholeCollectionBytes else { return nil }
        headEnd = call.headEnd(store.semantics)
        (argumentsPerElement, maximumCount) = (spec.keys.argumentsPerElement, .max)
        offsets = [UInt32(headEnd)]
    }

    /// For a write with a `FIELDS` clause; nil if its order matters, or if its hash stays in memory anyway.
    ///
    /// Pass ``proceed(with:steps:)`` the arguments from the first field on. Scripts keep their order, because all members
    /// must count their steps alike.
    init?(
        _ request: FieldRequest, _ call: CommandCall, changing entry: Entry?,
        in keyspace: borrowing Keyspace
    ) {
        guard let cache = keyspace.allocator.cache, call.turn == 0, !call.arguments.isLong,
            request.fieldCount > SmallHash.maximumFields,
            (entry?.contentBytes ?? 0) + call.arguments.count > cache.wholeCollectionBytes
        else { return nil }
        // While a hash has few fields without a TTL, it keeps those in the order of their insertion.
        if case .at = request.expiry {
        } else if request.operation != .getAndDelete {
            guard entry?.tree?.count ?? 0 > SmallHash.maximumFields else { return nil }
        }
        (headEnd, offsets) = (0, [0])
        (argumentsPerElement, maximumCount) = (
            request.operation == .set ? 2 : 1, request.fieldCount
        )
    }

    /// - Returns: Whether the work is done.
    mutating func proceed(with call: CommandCall, steps: Int) -> Bool {
        let steps: Int = min(steps, 1 << 20)
        guard !hasMoreElements(in: call) else {
            collect(from: call, count: steps * Self.elementsPerStep)
            return false
        }
        var comparisons: Int = steps * Self.comparisonsPerStep
        guard elements.proceed(&comparisons, by: { one, other, _ in one < other }) else {
            return false
        }
        copy(from: call, count: steps * Self.elementsPerStep)
        guard copiedCount == elements.items.count else { return false }
        // A hash that may stay small keeps its fields in the order of their insertion.
        if distinctCount <= SmallHash.maximumFields { arguments = nil }
        return true
    }

    /// The arguments in their new order, once the work is done; nil if they have to stay as they are.
    mutating func takeArguments() -> [UInt8]? { arguments.take() }

    /// Rearranges the replies to the sorted elements, one for each.
    func inOriginalOrder(_ replies: [KVReply]) -> [KVReply] {
        var arranged: [KVReply] = Array(repeating: .null, count: replies.count)
        for (element, reply) in zip(elements.items, replies) {
            arranged[Self.index(of: element)] = reply
        }
        return arranged
    }

    private static func index(of element: UInt64) -> Int {
        Int(UInt32(truncatingIfNeeded: element))
    }

    private var nextOffset: Int { Int(offsets[offsets.count - 1]) }

    private func hasMoreElements(in call: CommandCall) -> Bool {
        nextOffset < call.arguments.count && elements.items.count < maximumCount
    }

    private mutating func collect(from call: CommandCall, count: Int) {
        var (rest, left): (CommandCall, Int) = (call, count)
        rest.position = nextOffset
        while left > 0, hasMoreElements(in: call) {
            let first: ByteView = rest.next()
            var last: ByteView = first
            for _ in 1..<argumentsPerElement where !rest.isEmpty { last = rest.next() }
            let name: ByteView = call.command.spec.group == .sortedSet ? last : first
            let index: UInt64 = UInt64(elements.items.count)
            elements.items.append(UInt64(ElementKey.hash(of: name)) << 32 | index)
            offsets.append(UInt32(rest.position))
            left -= 1 + name.count / Semantics.bytesPerStep
        }
    }

    private mutating func copy(from call: CommandCall, count: Int) {
        var bytes: [UInt8] = arguments.take() ?? call.arguments[0..<headEnd].bytes
        bytes.reserveCapacity(call.arguments.count)
        var left: Int = count
        while left > 0, copiedCount < elements.items.count {
            let element: UInt64 = elements.items[copiedCount]
            if copiedCount == 0 || elements.items[copiedCount - 1] >> 32 != element >> 32 {
                distinctCount += 1
            }
            let index: Int = Self.index(of: element)
            let range: Range<Int> = Int(offsets[index])..<Int(offsets[index + 1])
            unsafe bytes.append(contentsOf: call.arguments[range].buffer)
            copiedCount += 1
            left -= 1 + range.count / Semantics.bytesPerStep
        }
        arguments = bytes
    }
}
