// SPDX-License-Identifier: Apache-2.0

/// The kinds of elements in a stream's tree.
///
/// Each element's name begins with the byte of its kind, and the elements are sorted by name.
///
/// | | the rest of the name | the value |
/// | --- | --- | --- |
/// | stream | | ``StreamHead`` |
/// | group | its name | ``StreamGroup`` |
/// | consumer | the group's number, its name | ``StreamConsumer`` |
/// | name | the numbers of group and consumer | the consumer's name |
/// | delivery | the group's number, the entry's id | ``Delivery`` |
/// | pending | the numbers of group and consumer, the entry's id | |
/// | entry | its id | fields and values, each prefixed with its length |
///
/// So entries come last, where new ones are appended, and the index of the first entry gives their number. Numbers in
/// names are eight big-endian bytes. ``StreamSubelement`` lists the kinds that were added later.
enum StreamElement: UInt8 {
    case stream, group, consumer, name, delivery, pending, entry

    /// Builds the name of an element of this kind.
    @inline(__always)
    func name(
        _ group: UInt64? = nil, _ consumer: UInt64? = nil, id: EntryID? = nil,
        text: ByteView = .empty
    ) -> ElementName {
        var name: ElementName = ElementName()
        name.append(UInt64(rawValue), width: 1)
        name.append(ifPresent: group)
        name.append(ifPresent: consumer)
        if let id {
            name.append(id.milliseconds)
            name.append(id.sequence)
        }
        name.append(text: text)
        return name
    }
}

extension Int64 {
    /// This value plus one, saturating at `Int64.max`. Clients can set a stream's counters to that maximum.
    var oneMore: Int64 { self == .max ? self : self + 1 }
}

/// A consumer group. Each entry is delivered to one of its consumers.
struct StreamGroup {
    let number: UInt64
    /// The id of the last entry that was delivered to the group.
    var last: EntryID
    /// The `entries-read` counter: how many of the stream's entries the group has read; nil if that is not known.
    var read: Int64?
}

struct StreamConsumer {
    let number: UInt64
    /// The time of the consumer's last interaction (`seen-time`).
    var seen: Int64
    /// When an entry last became pending for it; nil if none ever did. Stored only if it differs from ``seen``, which it never
    /// does before machine version 11.
    var active: Int64?
}

/// The record of a pending entry, which was delivered to a consumer and has not been acknowledged.
struct Delivery {
    var consumer: UInt64
    var time: Int64
    var count: Int64

    /// The ``consumer`` of an entry that `XNACK` has released.
    static let noConsumer: UInt64 = 0

    /// Whether the entry has no owner. Its ``time`` is then negative, and orders it among the released entries.
    var isReleased: Bool { consumer == Self.noConsumer }

    /// The record of an entry that has no owner, and comes after all entries that were released earlier.
    /// - Parameter number: A new number: see ``StreamHead/numbers``.
    static func released(number: UInt64, count: Int64) -> Delivery {
        Delivery(consumer: noConsumer, time: -(1 << 62) + Int64(number % (1 << 62)), count: count)
    }

    /// The delivery time that clients see.
    var reportedTime: Int64 { isReleased ? 0 : time }

    /// Calls `body` with the encoded record, which is the value of its element.
    func withValue(_ body: (ByteView) -> Void) {
        let words: (UInt64, Int64, Int64) = (
            consumer.littleEndian, time.littleEndian, count.littleEndian
        )
        unsafe withUnsafeBytes(of: words) { body(unsafe ByteView($0)) }
    }
}

extension ByteView {
    /// Returns the 64-bit number at index `place` of an element's value.
    func number(_ place: Int) -> UInt64 { load(UInt64.self, at: 8 * place) }
    func signed(_ place: Int) -> Int64 { load(Int64.self, at: 8 * place) }
    func id(_ place: Int) -> EntryID { EntryID(number(place), number(place + 1)) }
}

extension Element {
    /// The entry id at the end of the name of an entry, or of an element that refers to one.
    var entryID: EntryID {
        EntryID(
            name.load(UInt64.self, at: name.count - 16).byteSwapped,
            name.load(UInt64.self, at: name.count - 8).byteSwapped)
    }

    /// The reply for a stream entry: its id, and its fields with their values.
    var entry: KVAnswer {
        var words: [KVAnswer] = []
        var offset = 0
        while offset < value.count {
            let run = value.run(at: offset)
            words.append(.value(value[run]))
            offset = run.upperBound
        }
        return .array([.reply(.bytes(entryID.text)), .array(words)])
    }

    /// What follows the given number of bytes in the name.
    func name(after count: Int) -> ByteView { name[count..<name.count] }

    var group: StreamGroup {
        let read = value.signed(3)
        return StreamGroup(number: value.number(0), last: value.id(1), read: read < 0 ? nil : read)
    }

    var consumer: StreamConsumer {
        let active = value.signed(value.count == 16 ? 1 : 2)
        return StreamConsumer(
            number: value.number(0), seen: value.signed(1), active: active < 0 ? nil : active)
    }

    var delivery: Delivery {
        Delivery(consumer: value.number(0), time: value.signed(1), count: value.signed(2))
    }

    /// True if the element is of a known stream kind, and its name and value have the right lengths.
    var isSoundInStream: Bool {
        guard name.count > 0, let kind = StreamElement(rawValue: name[0]) else { return false }
        return switch kind {
        case .stream where name.count > 1:
            StreamSubelement(rawValue: name[1])?.isSound(self) ?? false
        case .stream: value.count == 48
        case .group: value.count == 32
        case .consumer: name.count >= 9 && (value.count == 16 || value.count == 24)
        case .name: name.count == 17
        case .delivery: name.count == 25 && value.count == 24
        case .pending: name.count == 33 && value.count == 0
        case .entry: name.count == 17 && value.isSoundList
        }
    }
}

// MARK: - Lookups

extension Elements {
    /// Returns the index of the first element whose name is not less than `name`.
    func place(of name: ElementName) -> Int { search(name).place }

    /// Returns the indexes of the elements whose names are at least `first` and less than `end`.
    func places(from first: ElementName, to end: ElementName) -> Range<Int> {
        let start = place(of: first)
        return start..<max(start, place(of: end))
    }

    private func place(ofEntry id: EntryID) -> Int { place(of: StreamElement.entry.name(id: id)) }

    /// Returns the indexes of the entries in an inclusive range of ids.
    func entries(from first: EntryID = .zero, through last: EntryID = .greatest) -> Range<Int> {
        let start = place(ofEntry: first)
        let end = last.next.map { place(ofEntry: $0) }
        return start..<max(start, end ?? count)
    }

    /// Returns the indexes of the entries with an id greater than `id`.
    func entries(after id: EntryID) -> Range<Int> {
        id.next.map { entries(from: $0) } ?? count..<count
    }

    func entry(_ id: EntryID) -> Element? { find(StreamElement.entry.name(id: id)) }

    var groups: Range<Int> {
        places(from: StreamElement.group.name(), to: StreamElement.consumer.name())
    }

    func group(_ name: ByteView) -> StreamGroup? {
        find(StreamElement.group.name(text: name))?.group
    }

    func consumers(of group: UInt64) -> Range<Int> {
        places(
            from: StreamElement.consumer.name(group), to: StreamElement.consumer.name(group + 1))
    }

    func consumer(_ name: ByteView, of group: UInt64) -> StreamConsumer? {
        find(StreamElement.consumer.name(group, text: name))?.consumer
    }

    func name(ofConsumer number: UInt64, of group: UInt64) -> ByteView {
        find(StreamElement.name.name(group, number))?.value ?? .empty
    }

    /// Returns the indexes of a group's delivery records, which form its pending entries list.
    func deliveries(
        of group: UInt64, from first: EntryID = .zero, through last: EntryID = .greatest
    ) -> Range<Int> {
        places(
            from: StreamElement.delivery.name(group, id: first),
            to: last.next.map { StreamElement.delivery.name(group, id: $0) }
                ?? StreamElement.delivery.name(group + 1))
    }

    func delivery(of id: EntryID, to group: UInt64) -> Delivery? {
        find(StreamElement.delivery.name(group, id: id))?.delivery
    }

    /// Returns the indexes of one consumer's pending entries. These elements hold only the entry ids.
    func pending(
        of consumer: UInt64, in group: UInt64, from first: EntryID = .zero,
        through last: EntryID = .greatest
    ) -> Range<Int> {
        places(
            from: StreamElement.pending.name(group, consumer, id: first),
            to: last.next.map { StreamElement.pending.name(group, consumer, id: $0) }
                ?? StreamElement.pending.name(group, consumer + 1))
    }
}

// MARK: - Changes

extension PackedTree {
    /// Sets the value of a stream element to a sequence of little-endian 64-bit numbers.
    func put<let count: Int>(_ name: ElementName, numbers: InlineArray<count, UInt64>) {
        var words: InlineArray<count, UInt64> = numbers
        for index in words.indices { words[index] = words[index].littleEndian }
        unsafe withUnsafeBytes(of: words) { put(name, value: unsafe ByteView($0)) }
    }

    /// Appends an entry to the stream, and updates the stream's head.
    /// - Parameter words: The entry's fields and values, each prefixed with its length.
    func append(_ id: EntryID, _ words: [UInt8], after head: StreamHead? = nil) {
        var head: StreamHead = head ?? elements.stream
        head.last = id
        head.added = head.added.oneMore
        setStream(head)
        let name: ElementName = StreamElement.entry.name(id: id)
        // The tree must stay sorted even if the last id in the head is wrong, so compare with the last element.
        let isLast: Bool = name.withView { elements.element(at: count - 1).name < $0 }
        words.withView { isLast ? write(name, $0, at: count) : put(name, value: $0) }
    }

    /// The next number for a group, a consumer, a producer, a record or a released entry.
    func takeNumber() -> UInt64 {
        var head = elements.stream
        head.numbers += 1
        setStream(head)
        return head.numbers
    }

    func addGroup(_ name: ByteView, after last: EntryID, read: Int64?) {
        setGroup(name, StreamGroup(number: takeNumber(), last: last, read: read))
    }

    func setGroup(_ name: ByteView, _ group: StreamGroup) {
        let read: UInt64 = UInt64(bitPattern: group.read ?? -1)
        put(
            StreamElement.group.name(text: name),
            numbers: [group.number, group.last.milliseconds, group.last.sequence, read])
    }

    /// Removes a group with its consumers, pending entries and idle index.
    /// - Complexity: O(log n).
    func removeGroup(_ name: ByteView, _ number: UInt64) {
        for kind in [StreamElement.pending, .delivery, .name, .consumer] {
            let start = elements.place(of: kind.name(number))
            remove(start..<elements.place(of: kind.name(number + 1)))
        }
        remove(StreamElement.group.name(text: name))
        removeIdleIndex(of: number)
    }

    /// Updates a consumer's seen time, and creates the consumer if it does not exist.
    /// - Parameter isActive: Whether an entry becomes pending for it.
    /// - Returns: The consumer's number.
    @discardableResult
    func noteConsumer(_ name: ByteView, of group: UInt64, at now: Int64, isActive: Bool = true)
        -> UInt64
    {
        let old = elements.consumer(name, of: group)
        var number = old?.number ?? 0
        if number == 0 {
            hasNewConsumer = true
            number = takeNumber()
            put(StreamElement.name.name(group, number), value: name)
        }
        setConsumer(
            name, of: group,
            StreamConsumer(number: number, seen: now, active: isActive ? now : old?.active))
        return number
    }

    /// Sets the times of a consumer that exists.
    func setConsumer(_ name: ByteView, of group: UInt64, _ consumer: StreamConsumer) {
        let key: ElementName = StreamElement.consumer.name(group, text: name)
        let seen = UInt64(bitPattern: consumer.seen)
        guard consumer.active != consumer.seen else {
            return put(key, numbers: [consumer.number, seen])
        }
        put(key, numbers: [consumer.number, seen, UInt64(bitPattern: consumer.active ?? -1)])
    }

    /// Removes a consumer that has nothing pending.
    func removeConsumer(_ name: ByteView, _ number: UInt64, of group: UInt64) {
        remove(StreamElement.consumer.name(group, text: name))
        remove(StreamElement.name.name(group, number))
    }
}
