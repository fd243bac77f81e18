// SPDX-License-Identifier: Apache-2.0

/// Sorts the elements of a long write to a set, a hash or a sorted set by the hashes of their names. It works in slices.
///
/// That is the order of the tree in which the write looks them up, so it loads and writes each run of that tree once.
/// The result of the write stays the same: its reply is a sum, and elements with the same name keep their order.
struct ElementOrder {
    /// The arguments in their new order; nil if they have to stay as they are. Valid once the work is done.
    private(set) var arguments: [UInt8]?
    private let headEnd: Int
    /// The offset of the next element to collect.
    private var position: Int
    /// For each element, the hash of its name and its offset, in 32 bits each.
    private var elements: MergeSort<UInt64> = MergeSort()
    private var copiedCount: Int = 0
    private var distinctCount: Int = 0

    private static var comparisonsPerStep: Int { 32 }
    private static var elementsPerStep: Int { 8 }

    /// nil if the command is of another kind, or if its collection stays in memory anyway.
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
        position = headEnd
    }

    /// - Returns: Whether the work is done.
    mutating func proceed(with call: CommandCall, steps: Int) -> Bool {
        let steps: Int = min(steps, 1 << 20)
        guard position == call.arguments.count else {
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

    /// Takes the arguments of one element, and returns its name.
    private static func takeElement(from call: inout CommandCall) -> ByteView {
        let first: ByteView = call.next()
        var last: ByteView = first
        for _ in 1..<call.command.spec.keys.argumentsPerElement where !call.isEmpty {
            last = call.next()
        }
        return call.command.spec.group == .sortedSet ? last : first
    }

    private mutating func collect(from call: CommandCall, count: Int) {
        var (rest, left): (CommandCall, Int) = (call, count)
        rest.position = position
        while left > 0, !rest.isEmpty {
            let name: ByteView = Self.takeElement(from: &rest)
            elements.items.append(UInt64(ElementKey.hash(of: name)) << 32 | UInt64(position))
            (position, left) = (rest.position, left - 1 - name.count / Semantics.bytesPerStep)
        }
    }

    private mutating func copy(from call: CommandCall, count: Int) {
        var bytes: [UInt8] = arguments.take() ?? call.arguments[0..<headEnd].bytes
        bytes.reserveCapacity(call.arguments.count)
        var (rest, left): (CommandCall, Int) = (call, count)
        while left > 0, copiedCount < elements.items.count {
            let element: UInt64 = elements.items[copiedCount]
            if copiedCount == 0 || elements.items[copiedCount - 1] >> 32 != element >> 32 {
                distinctCount += 1
            }
            let start: Int = Int(UInt32(truncatingIfNeeded: element))
            rest.position = start
            _ = Self.takeElement(from: &rest)
            unsafe bytes.append(contentsOf: call.arguments[start..<rest.position].buffer)
            copiedCount += 1
            left -= 1 + (rest.position - start) / Semantics.bytesPerStep
        }
        arguments = bytes
    }
}
