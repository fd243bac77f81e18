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

    init(_ entry: Entry, at now: Int64, lead: Int64 = 0, _ semantics: Semantics = .current)
        throws(KVError)
    {
        self.semantics = semantics
        contentBytes = entry.contentBytes
        output.timeOffset = lead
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

    /// Gives the encoder elements for as long as it needs consecutive ones.
    /// - Parameter output: An argument, because each read of the property would copy it.
    private func feed(
        _ encoder: any CollectionEncoder, _ elements: Elements, from start: ElementPosition,
        to output: inout RDBOutput, _ steps: inout Int
    ) {
        let (part, first): (Elements, Int) = Self.place(of: start, in: elements)
        var next: ElementPosition = start
        part.visit(first..<Int.max) { element in
            encoder.take(element, to: &output)
            next.move(past: element)
            // The fields of a stream entry are copied one by one.
            let bytesPerStep: Int =
                elements.type.layout == .orderedPairs ? 64 : Semantics.bytesPerStep
            steps -= 1 + element.bytes.count / bytesPerStep
            return steps > 0 && encoder.need == .element(next)
                && !isTooLarge(takenCount + output.count)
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
