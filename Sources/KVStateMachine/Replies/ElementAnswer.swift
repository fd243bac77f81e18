// SPDX-License-Identifier: Apache-2.0

/// A reply that consists of elements of a collection. They are read in place when the reply is encoded.
package final class ElementAnswer {
    /// The part of each element that the reply includes.
    enum Part {
        /// A list element's value, a set member, or a field name.
        case name
        /// A field's value.
        case value
        /// A field and its value, or a member and its score.
        case both
        /// An entry of a stream: its id, and its fields with their values.
        case entry
    }

    let elements: Elements
    private let places: Range<Int>
    private let isReversed: Bool
    private let part: Part
    /// The fields of a hash that have a TTL. They precede the other elements.
    private let expiring: (fields: ExpiringFields, live: Range<Int>)?
    /// How the reply's items are grouped; nil for a plain array.
    package let grouping: KVGrouping?

    /// - Parameters:
    ///   - places: The positions of the elements to include; nil for all.
    ///   - isReversed: True to reply in reverse order.
    init(
        _ elements: Elements, _ part: Part, _ places: Range<Int>? = nil, isReversed: Bool = false,
        as grouping: KVGrouping? = nil,
        expiring: (fields: ExpiringFields, live: Range<Int>)? = nil
    ) {
        self.expiring = expiring
        self.elements = elements
        self.places = places ?? 0..<elements.count
        self.isReversed = isReversed
        self.part = part
        self.grouping = grouping
    }

    /// How many elements there are.
    package var elementCount: Int { expiringCount + places.count }

    private var expiringCount: Int { expiring?.live.count ?? 0 }

    /// The number of items in the reply.
    package var count: Int { part == .both ? 2 * elementCount : elementCount }

    /// The relative cost of encoding one element, where a plain element costs 1.
    package var partsEach: Int { part == .entry ? 16 : 1 }

    /// Bytes of the elements.
    package var byteCount: Int {
        elements.bytes(before: places.upperBound) - elements.bytes(before: places.lowerBound)
            + (expiring.map { $0.fields.elements.byteCount(of: $0.live) } ?? 0)
    }

    /// Bytes of the long elements.
    var longBytes: Int {
        elements.longBytes(of: places)
            + (expiring.map { $0.fields.elements.longBytes(of: $0.live) } ?? 0)
    }

    /// Whether the elements are those of a large collection in a store with value files.
    package var mayBeCold: Bool { elements.root?.allocator.isTiered ?? false }

    /// Tells a probe that all of the elements will be needed: see ``Elements/requireIfFew(_:)``.
    func require() {
        elements.requireIfFew(places)
        if let (fields, live) = expiring { fields.elements.requireIfFew(live) }
    }

    /// Tells a probe that the elements at these indexes of the reply will be needed, as many as `steps` can pay for.
    /// - Returns: How many elements that covers: at least one, if there are any.
    @discardableResult
    package func require(_ numbers: Range<Int>, steps: Int = 1 << 32) -> Int {
        if let (fields, live) = expiring, numbers.lowerBound < live.count {
            let next: Range<Int> = live.dropFirst(numbers.lowerBound).prefix(numbers.count)
            return fields.elements.require(next, from: .first, steps: steps)
        }
        let first: Int = numbers.lowerBound - expiringCount
        return isReversed
            ? elements.require(
                places.dropLast(first).suffix(numbers.count), from: .last, steps: steps)
            : elements.require(
                places.dropFirst(first).prefix(numbers.count), from: .first, steps: steps)
    }

    /// The number of elements from index `first` on that the next slice can copy, and the steps that their bytes cost.
    func slice(
        _ count: Int, from first: Int, steps: Int, _ semantics: Semantics
    ) -> (count: Int, byteSteps: Int) {
        if let (fields, live) = expiring, first < live.count {
            let slice = semantics.slice(
                count, of: live.dropFirst(first), in: fields.elements, steps: steps)
            return (slice.places.count, slice.byteSteps)
        }
        let first: Int = first - expiringCount
        let rest = isReversed ? places.dropLast(first) : places.dropFirst(first)
        let slice = semantics.slice(
            count, of: rest, in: elements, at: isReversed ? .last : .first, steps: steps)
        return (slice.places.count, slice.byteSteps)
    }

    /// Calls `body` with each item of the reply.
    /// - Parameter some: The indexes of the elements to visit, counted from 0; nil for all.
    package func forEach(_ some: Range<Int>? = nil, _ body: (KVAnswer) -> Void) {
        var places = places
        if let (fields, live) = expiring {
            let wanted: Range<Int> = some ?? 0..<live.count
            fields.elements.visit(live.prefix(wanted.upperBound).dropFirst(wanted.lowerBound)) {
                let field: HashField = HashField(expiring: $0)
                if part != .value { body(.value(field.name)) }
                if part != .name { body(.value(field.value)) }
                return true
            }
        }
        if let some {
            let first: Int = max(0, some.lowerBound - expiringCount)
            let last: Int = min(max(0, some.upperBound - expiringCount), places.count)
            places =
                isReversed
                ? places.upperBound - last..<places.upperBound - first
                : places.lowerBound + first..<places.lowerBound + last
        }
        elements.visit(places, isReversed: isReversed) { element in
            if part == .entry {
                body(element.entry)
                return true
            }
            if part != .value { body(.value(element.name)) }
            if part != .name {
                body(
                    elements.type.layout == .scores
                        ? .reply(.double(element.score)) : .value(element.value))
            }
            return true
        }
    }
}

/// The reply of `XREAD` for one stream. It has at least one entry.
package struct StreamAnswer {
    package let key: [UInt8]
    package let entries: ElementAnswer
}
