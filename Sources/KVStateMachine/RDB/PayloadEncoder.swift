// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// Builds the reply of `DUMP` in slices, while the store stays as it is.
final class PayloadEncoder {
    private var output: RDBOutput = RDBOutput(.redis)
    private var payload: [UInt8] = []
    /// nil once the value is in `output`.
    private var collection: (encoder: any CollectionEncoder, elements: Elements)?

    init(_ entry: Entry, at now: Int64) throws(KVError) {
        guard !entry.isString else {
            output.beginValue(.string, of: nil)
            output.write(string: entry.value)
            output.endPayload()
            return
        }
        // The encoding is rarely so much shorter than the elements, and trying would hold up writes for long.
        guard entry.contentBytes <= 4 * KVStore.maximumReplyBytes else { throw .replyTooLarge }
        let elements: Elements = entry.elements
        let layout: CollectionLayout = CollectionLayout(
            type: entry.type, mainBytes: elements.byteCount,
            expiringBytes: elements.expiringFields?.elements.byteCount ?? 0)
        collection = (layout.encoder(of: nil, at: now), elements)
    }

    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool {
        guard let (encoder, elements) = collection, case .element(let next) = encoder.need else {
            return true
        }
        // Encoders go back to earlier elements within a slice.
        return store.prepareSlice(keeping: .all) {
            elements.require(next.index..<next.index + steps, from: .first, steps: 2 * steps)
        }
    }

    /// - Returns: The reply, once it is complete.
    func proceed(_ steps: inout Int) -> KVReply? {
        while let (encoder, elements) = collection {
            guard output.count <= KVStore.maximumReplyBytes else { return .error(.replyTooLarge) }
            guard steps > 0 else { return nil }
            switch encoder.need {
            case .element(let position): feed(encoder, elements, from: position, &steps)
            case .steps: encoder.proceed(&steps, to: &output)
            case .nothing:
                // Every field of the hash is due.
                guard output.count > 0 else { return .null }
                output.endPayload()
                collection = nil
            }
        }
        return output.move(to: &payload, &steps) ? .bytes(payload) : nil
    }

    /// Gives the encoder elements for as long as it needs consecutive ones.
    private func feed(
        _ encoder: any CollectionEncoder, _ elements: Elements, from start: ElementPosition,
        _ steps: inout Int
    ) {
        let expiring: Elements? =
            start.offset < elements.byteCount ? nil : elements.expiringFields?.elements
        let first: Int = start.index - (expiring == nil ? 0 : elements.count)
        var next: ElementPosition = start
        (expiring ?? elements).visit(first..<Int.max) { element in
            encoder.take(element, to: &output)
            next.move(past: element)
            // The fields of a stream entry are copied one by one.
            let bytesPerStep: Int = elements.type == .stream ? 64 : Semantics.bytesPerStep
            steps -= 1 + element.bytes.count / bytesPerStep
            return steps > 0 && encoder.need == .element(next)
                && output.count <= KVStore.maximumReplyBytes
        }
    }
}
