// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// Builds the reply of `DUMP` in slices. The store must not change between the slices.
final class PayloadEncoder {
    private var output: RDBOutput = RDBOutput(.redis)
    private var payload: [UInt8] = []
    private let contentBytes: Int
    /// The bytes that ``takeBytes()`` has removed from `output` before the value was complete.
    private var takenCount: Int = 0
    /// nil once the value is in `output`.
    private var collection: (encoder: any CollectionEncoder, elements: Elements)?
    /// The rest of a long string, which has yet to go into `output`.
    private var long: ArraySlice<UInt8> = []
    /// The size of the collection's long elements.
    private var longBytes: Int = 0
    private let semantics: Semantics
    /// True if the steps have to be the same on all members. Page boundaries differ between members.
    private let isCharged: Bool

    /// How many elements an uncharged read encodes in one step.
    private static var elementsPerStep: Int { 4 }

    init(
        _ entry: Entry, at now: Int64, lead: Int64 = 0, _ semantics: Semantics = .current,
        isCharged: Bool = true
    ) throws(KVError) {
        (self.semantics, self.isCharged) = (semantics, isCharged)
        contentBytes = entry.contentBytes
        output.timeOffset = lead
        output.reserveCapacity(min(contentBytes, 64 << 10) + 32)
        guard !entry.isString else {
            output.beginValue(.string, of: nil)
            if let bytes = entry.longBytes {
                output.write(count: bytes.count)
                long = bytes[...]
                payload = LongValues.array(capacity: bytes.count + 32)
                return
            }
            output.write(string: entry.value)
            output.endPayload()
            return
        }
        let elements: Elements = entry.elements
        for part in [elements, elements.expiringFields?.elements] {
            longBytes += part.map { $0.longBytes(of: 0..<$0.count) } ?? 0
        }
        // The encoding is rarely less than a quarter of the elements' size, and trying would block writes for too long.
        if isTooLarge(contentBytes - 3 * KVStore.maximumReplyBytes) { throw .replyTooLarge }
        let layout: CollectionLayout = CollectionLayout(
            type: entry.type, mainBytes: elements.byteCount,
            expiringBytes: elements.expiringFields?.elements.byteCount ?? 0,
            count: semantics.has(.revisedSteps) ? elements.count : nil)
        collection = (try layout.encoder(of: nil, at: now), elements)
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        guard let (encoder, elements) = collection, case .element(let next) = encoder.need else {
            return true
        }
        guard contentBytes > keyspace.allocator.cache?.wholeCollectionBytes ?? 0 else {
            return keyspace.prepareSlice(keeping: .all) { elements.requireAll() }
        }
        let steps: Int = budget(for: steps)
        return keyspace.prepareSlice(keeping: .nothing) {
            func require(_ part: Elements, from first: Int) -> Bool {
                let count: Int = part.require(first..<first + steps, from: .first, steps: 2 * steps)
                return first + count >= part.count
            }
            let (part, first): (Elements, Int) = Self.place(of: next, in: elements)
            guard require(part, from: first) else { return }
            // Within the slice, the encoder may go on to the fields with a TTL, or begin its second pass.
            _ = require(elements, from: 0)
            if let expiring = elements.expiringFields { _ = require(expiring.elements, from: 0) }
        }
    }

    /// Removes and returns the part of the payload that has been encoded so far.
    func takeBytes() -> [UInt8] {
        guard collection != nil else { return exchange(&payload, with: []) }
        takenCount += output.count
        return output.take(atMost: output.count)
    }

    private var byteCount: Int { takenCount + output.count }

    private func isTooLarge(_ bytes: Int) -> Bool {
        ReplyBudget(bytes, long: longBytes).isTooLarge(semantics)
    }

    /// - Returns: The reply, once it is complete.
    func proceed(_ steps: inout Int) -> KVReply? {
        guard !isCharged else { return encode(&steps) }
        let granted: Int = budget(for: steps)
        var left: Int = granted
        defer { steps -= (granted - left + Self.elementsPerStep - 1) / Self.elementsPerStep }
        return encode(&left)
    }

    /// Converts steps to the unit of ``encode(_:)``, in which a short element costs 1.
    private func budget(for steps: Int) -> Int {
        isCharged ? steps : min(steps, 1 << 32) * Self.elementsPerStep
    }

    private func encode(_ steps: inout Int) -> KVReply? {
        while !long.isEmpty {
            guard output.move(to: &payload, &steps), steps > 0 else { return nil }
            output.write(raw: long.prefix(64 << 10))
            long = long.dropFirst(64 << 10)
            if long.isEmpty { output.endPayload() }
        }
        while let (encoder, elements) = collection {
            if isTooLarge(byteCount) { return .error(.replyTooLarge) }
            guard steps > 0 else { return nil }
            switch encoder.need {
            case .element(let position):
                feed(encoder, elements, from: position, to: &output, &steps)
            case .steps: encoder.proceed(&steps, to: &output)
            case .nothing:
                // Nothing was written, because every field of the hash has expired.
                guard byteCount > 0 else { return .null }
                output.endPayload()
                collection = nil
            }
        }
        return output.move(to: &payload, &steps) ? .bytes(payload) : nil
    }

    /// Gives the encoder elements for as long as it needs consecutive ones, or the rest of a page.
    /// - Parameter output: An argument, because each read of the property would copy it.
    private func feed(
        _ encoder: any CollectionEncoder, _ elements: Elements, from start: ElementPosition,
        to output: inout RDBOutput, _ steps: inout Int
    ) {
        let (part, first): (Elements, Int) = Self.place(of: start, in: elements)
        if !isCharged, let encoder = encoder as? SequenceEncoder,
            case let (indexes, page) = part.page(holding: first, count: part.count), page.count > 0
        {
            let offset: Int = page.offset(ofElement: first - indexes.lowerBound, part.type)
            encoder.take(page[offset..<page.count], count: indexes.upperBound - first, to: &output)
            steps -= indexes.upperBound - first + (page.count - offset) / Semantics.bytesPerStep
            return
        }
        // The fields of a stream entry are copied one by one.
        let isStream: Bool = elements.type.layout == .orderedPairs
        // No encoder makes its elements 16 times as long.
        let isNearLimit: Bool =
            takenCount + output.count + 16 * contentBytes + 1024 > KVStore.maximumReplyBytes
        var next: ElementPosition = start
        part.visit(first..<Int.max) { element in
            encoder.take(element, to: &output)
            next.move(past: element)
            let bytes: Int = element.bytes.count
            steps -= 1 + (isStream ? bytes / 64 : bytes / Semantics.bytesPerStep)
            return steps > 0 && encoder.need == .element(next)
                && !(isNearLimit && isTooLarge(takenCount + output.count))
        }
    }

    /// Returns the tree that contains an element, and the element's index in it. Hash fields with a TTL come last.
    private static func place(of position: ElementPosition, in elements: Elements) -> (
        Elements, Int
    ) {
        guard position.offset >= elements.byteCount, let expiring = elements.expiringFields else {
            return (elements, position.index)
        }
        return (expiring.elements, position.index - elements.count)
    }
}
