// SPDX-License-Identifier: Apache-2.0

/// Converts the times inside one collection to the clock of another group: the deadlines of hash fields, and when a stream's
/// consumers were seen and its entries delivered. It works in slices, and keeps the key's revision.
struct KeyTimeShift {
    private let name: [UInt8]
    private let milliseconds: Int64
    /// The number of elements that have been converted.
    private var count: Int = 0

    /// The cost of converting one element, which takes several tree searches.
    private static var stepsPerElement: Int { 4 }

    /// Converts the key's own deadline at once.
    /// - Returns: The work on its elements; nil if they have no times.
    static func begin(_ name: [UInt8], by milliseconds: Int64, in keyspace: inout Keyspace)
        -> KeyTimeShift?
    {
        name.withView { bytes in
            guard let entry = keyspace.storedEntry(Key(bytes)) else { return nil }
            let hasTimes: Bool = entry.hasExpiringFields || entry.hasType(.stream)
            if entry.hasDeadline {
                keyspace.restoreDeadline(
                    of: Key(bytes), to: entry.deadline.shifted(by: milliseconds))
            }
            return hasTimes ? KeyTimeShift(name: name, milliseconds: milliseconds) : nil
        }
    }

    /// Converts a key of limited size in one piece.
    static func run(_ name: [UInt8], by milliseconds: Int64, in keyspace: inout Keyspace) {
        var (shift, steps): (KeyTimeShift?, Int) = (
            begin(name, by: milliseconds, in: &keyspace), .max
        )
        _ = shift?.proceed(&steps, in: &keyspace)
    }

    /// - Returns: Whether all elements have been converted.
    mutating func proceed(_ steps: inout Int, in keyspace: inout Keyspace) -> Bool {
        let (allocator, limit): (SlabAllocator, Int) = (
            keyspace.allocator, 1 + steps / Self.stepsPerElement
        )
        let converted: Int = name.withView { bytes in
            keyspace.withStorage { shards in
                let key: Key = Key(bytes)
                guard let position = shards[key.hash].find(key) else { return 0 }
                let (entry, revision): (Entry, UInt32) = (position.entry, position.entry.revision)
                let tree: PackedTree = entry.openCollection(
                    entry.type, in: shards[key.hash].epoch, allocator)
                var converted: Int = 0
                while converted < limit, convert(count + converted, in: tree) { converted += 1 }
                if tree.isChanged {
                    shards[key.hash].store(tree, key, at: position, revision: revision)
                }
                return converted
            }
        }
        count += converted
        steps -= (1 + converted) * Self.stepsPerElement
        return converted < limit
    }

    /// Accesses the values that the next slice uses, so that a probe finds the cold ones.
    func probe(steps: Int, in keyspace: borrowing Keyspace) {
        guard let entry = name.withView({ keyspace.storedEntry(Key($0)) }) else { return }
        guard let elements = entry.tree?.elements else { return entry.requireAll() }
        elements.probeChange()
        let numbers: Range<Int> = count..<count + 1 + steps / Self.stepsPerElement
        if let fields = elements.expiringFields {
            elements.probeHash(at: 0)
            probe(numbers.clamped(to: 0..<fields.count), of: fields, in: keyspace)
        } else {
            probe(numbers, ofStream: elements)
        }
    }

    private func shifted(_ time: Int64) -> Int64 { max(1, time.shifted(by: milliseconds)) }

    // MARK: Hashes

    /// - Returns: False if there is no element with that number.
    private func convert(_ number: Int, in tree: PackedTree) -> Bool {
        guard let fields = tree.elements.expiringFields else {
            return convert(number, inStream: tree)
        }
        guard number < fields.count else { return false }
        let field: HashField = fields.field(at: index(of: number, in: fields))
        guard let deadline = field.deadline else { return false }
        field.name.bytes.withView { name in
            var hints: ExpiringFields.Hints = ExpiringFields.Hints()
            let place: ExpiringFields.Place = fields.locate(name, &hints).place
            tree.changeSecondary {
                ExpiringFields.put(
                    name, field.value, deadline: shifted(deadline), at: place, in: $0)
            }
        }
        return true
    }

    /// Returns the index of the next field to convert.
    ///
    /// Fields are sorted by deadline. Starting at the end towards which the deadlines move keeps each field at its
    /// index.
    private func index(of number: Int, in fields: ExpiringFields) -> Int {
        milliseconds > 0 ? fields.count - 1 - number : number
    }

    private func probe(
        _ numbers: Range<Int>, of fields: ExpiringFields, in keyspace: borrowing Keyspace
    ) {
        guard let last = numbers.last else { return }
        let ends: [Int] = [numbers.lowerBound, last].map { index(of: $0, in: fields) }.sorted()
        fields.elements.require(ends[0]..<ends[1] + 1)
        guard keyspace.allocator.cache?.probe.missCount == 0 else { return }
        for index in ends[0]...ends[1] {
            let field: HashField = fields.field(at: index)
            fields.probe(field.name, expiringAt: field.deadline.map(shifted))
        }
    }

    // MARK: Streams

    private func convert(_ number: Int, inStream tree: PackedTree) -> Bool {
        let (consumers, deliveries): (Range<Int>, Range<Int>) = Self.places(in: tree.elements)
        if number < consumers.count {
            let element: Element = tree.elements.element(at: consumers.lowerBound + number)
            let (group, old): (UInt64, StreamConsumer) = (Self.group(of: element), element.consumer)
            let new: StreamConsumer = StreamConsumer(
                number: old.number, seen: shifted(old.seen), active: old.active.map(shifted))
            element.name(after: 9).bytes.withView { tree.setConsumer($0, of: group, new) }
            return true
        }
        guard let place = deliveries.dropFirst(number - consumers.count).first else { return false }
        let element: Element = tree.elements.element(at: place)
        var delivery: Delivery = element.delivery
        // The time of a released entry is not a timestamp. It only orders the released entries.
        guard !delivery.isReleased else { return true }
        delivery.time = shifted(delivery.time)
        tree.setDelivery(of: element.entryID, to: Self.group(of: element), delivery)
        return true
    }

    private func probe(_ numbers: Range<Int>, ofStream elements: Elements) {
        let stream: StreamProbe = StreamProbe(elements)
        let (consumers, deliveries): (Range<Int>, Range<Int>) = Self.places(in: elements)
        guard stream.isCertain else { return }
        elements.require(min(1, elements.count - 1))
        elements.require(consumers.dropFirst(numbers.lowerBound).prefix(numbers.count))
        let places: Range<Int> = deliveries.dropFirst(max(0, numbers.lowerBound - consumers.count))
            .prefix(numbers.count)
        elements.require(places)
        guard stream.isCertain else { return }
        for place in places {
            let element: Element = elements.element(at: place)
            let (id, group): (EntryID, UInt64) = (element.entryID, Self.group(of: element))
            stream.delivery(of: id, to: group)
            _ = elements.find(
                PackedTree.idleName(of: id, in: group, at: shifted(element.delivery.time)))
        }
    }

    /// The index ranges of the consumers and of the pending entries of all consumer groups.
    private static func places(in stream: Elements) -> (
        consumers: Range<Int>, deliveries: Range<Int>
    ) {
        (
            stream.places(from: StreamElement.consumer.name(), to: StreamElement.name.name()),
            stream.places(from: StreamElement.delivery.name(), to: StreamElement.pending.name())
        )
    }

    private static func group(of element: Element) -> UInt64 {
        element.name.load(UInt64.self, at: 1).byteSwapped
    }
}
