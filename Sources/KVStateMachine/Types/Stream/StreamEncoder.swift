// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// Encodes a stream: its entries, its counters, its consumer groups and its idempotent producers.
final class StreamEncoder: CollectionEncoder {
    /// Something that remains to be written.
    private enum Section {
        case entries(ElementRun)
        case counters
        case groups(ElementRun)
        case deliveries(ElementRun)
        case consumerCount
        case consumers(ElementRun)
        case pending(ElementRun)
        /// In Valkey's format, the consumer that gets the released entries.
        case standInConsumer
        /// In Redis' format, the released entries in the order of their release.
        case released
        case producerCount
        case producers(ElementRun)
        case records(ElementRun)
        case producerCounters
    }

    private let key: RDBKey?
    private let byteCount: Int
    private var survey: StreamSurvey
    private var type: RDBType = .streamListpacks
    /// The sections that remain to be written, as a stack: the next section is the last element.
    private var sections: [Section] = []
    private var nodes: StreamNodeCounter = StreamNodeCounter()
    private var node: RDBStreamNodeBuilder?
    /// The names and values of the entry that is being written. The array is kept for its capacity.
    private var fields: [ByteView] = []

    /// The number of the group that is being written.
    private var group: UInt64 = 0
    private var released: MergeSort<(order: Int64, id: EntryID)> = MergeSort()
    /// A name that none of the group's consumers so far has.
    private var standInName: [UInt8] = []

    private(set) var need: EncoderNeed = .element(ElementPosition())

    /// - Parameter byteCount: The bytes of all elements.
    init(of key: RDBKey?, byteCount: Int, at now: Int64) {
        self.key = key
        self.byteCount = byteCount
        survey = StreamSurvey(at: now)
    }

    func take(_ element: Element, to output: inout RDBOutput) {
        if let section = sections.popLast() {
            write(element, of: section, to: &output)
        } else {
            survey.add(element)
            guard survey.position.offset >= byteCount else {
                return need = .element(survey.position)
            }
            type = survey.type(in: output.dialect)
            output.beginValue(type, of: key)
            output.write(count: survey.nodes.count)
            schedule(.entries(survey.entries), .counters, .groups(survey.groups), .producerCount)
        }
        advance(&output)
    }

    func proceed(_ steps: inout Int, to output: inout RDBOutput) {
        // The latest release comes first, so that entries are taken from the end.
        guard released.proceed(&steps, by: { one, other, _ in one.order > other.order }) else {
            return
        }
        while steps > 0, let entry = released.items.popLast() {
            output.write(fixedID: RDBStreamID(entry.id))
            steps -= 1
        }
        guard released.items.isEmpty else { return }
        released = MergeSort()
        advance(&output)
    }

    /// Schedules sections to be written in this order, before all that were scheduled earlier.
    private func schedule(_ next: Section...) {
        sections += next.reversed()
    }

    private func isAtLeast(_ other: RDBType) -> Bool { type.rawValue >= other.rawValue }

    /// The released entries of the current group, if the encoding needs a consumer for them.
    private var orphans: ElementRun {
        isAtLeast(.streamListpacks5)
            ? ElementRun() : survey[.pending(group: group, consumer: Delivery.noConsumer)]
    }

    /// Writes the sections that need no element, and sets ``need``.
    private func advance(_ output: inout RDBOutput) {
        while let section = sections.popLast() {
            switch section {
            case .entries(let run), .groups(let run), .deliveries(let run), .consumers(let run),
                .pending(let run), .producers(let run), .records(let run):
                guard run.count > 0 else { continue }
                sections.append(section)
                return need = .element(run.start)
            case .counters: writeCounters(to: &output)
            case .consumerCount:
                let consumers: ElementRun = survey[.consumers(group: group)]
                output.write(count: consumers.count + min(1, orphans.count))
                schedule(.consumers(consumers), .standInConsumer, .released)
            case .standInConsumer:
                guard orphans.count > 0 else { continue }
                output.write(string: standInName)
                writeConsumer(seen: 0, active: nil, pending: orphans, to: &output)
            case .released:
                guard isAtLeast(.streamListpacks5) else { continue }
                output.write(count: released.items.count)
                if !released.items.isEmpty { return need = .steps }
            case .producerCount:
                guard isAtLeast(.streamListpacks4) else { continue }
                output.write(number: UInt64(clamping: survey.idempotency.duration))
                output.write(number: UInt64(clamping: survey.idempotency.maximumSize))
                output.write(count: survey.producers.count)
                schedule(.producers(survey.producers), .producerCounters)
            case .producerCounters:
                output.write(number: UInt64(clamping: survey.idempotency.added))
                output.write(number: UInt64(clamping: survey.idempotency.duplicates))
            }
        }
        need = .nothing
    }

    /// Writes the first element of a section, and schedules the others.
    private func write(_ element: Element, of section: Section, to output: inout RDBOutput) {
        switch section {
        case .entries(let run):
            sections.append(.entries(run.droppingFirst(element)))
            writeEntry(element, to: &output)
        case .groups(let run):
            sections.append(.groups(run.droppingFirst(element)))
            writeGroup(element, to: &output)
        case .deliveries(let run):
            sections.append(.deliveries(run.droppingFirst(element)))
            writeDelivery(element, to: &output)
        case .consumers(let run):
            sections.append(.consumers(run.droppingFirst(element)))
            let (name, consumer): (ByteView, StreamConsumer) = (
                element.name(after: 9), element.consumer
            )
            // Names ascend, so a longer stand-in name can collide only with a later consumer.
            if standInName.withView({ $0 == name }) { standInName.append(UInt8(ascii: "_")) }
            output.write(string: name)
            writeConsumer(
                seen: consumer.seen, active: consumer.active,
                pending: survey[.pending(group: group, consumer: consumer.number)], to: &output)
        case .pending(let run):
            sections.append(.pending(run.droppingFirst(element)))
            output.write(fixedID: RDBStreamID(element.entryID))
        case .producers(let run):
            let records: ElementRun = survey[.records(producer: element.producer.number)]
            schedule(.records(records), .producers(run.droppingFirst(element)))
            output.write(string: element.producer.name)
            output.write(count: records.count)
        case .records(let run):
            sections.append(.records(run.droppingFirst(element)))
            output.write(string: element.record.token)
            output.write(id: RDBStreamID(element.record.id))
        case .counters, .consumerCount, .standInConsumer, .released, .producerCount,
            .producerCounters:
            preconditionFailure("the section \(section) takes no element")
        }
    }

    private func writeEntry(_ entry: Element, to output: inout RDBOutput) {
        defer { fields.removeAll(keepingCapacity: true) }
        var offset: Int = 0
        while offset < entry.value.count {
            let run: Range<Int> = entry.value.run(at: offset)
            fields.append(entry.value[run])
            offset = run.upperBound
        }
        assert(WorkProbe.note(bytes: entry.value.count))
        let id: RDBStreamID = RDBStreamID(entry.entryID)
        if nodes.add(entry) {
            node?.write(to: &output)
            node = unsafe RDBStreamNodeBuilder(id, count: fields.count) { unsafe fields[$0].buffer }
        } else {
            unsafe node?.append(id, count: fields.count) { unsafe fields[$0].buffer }
        }
    }

    private func writeCounters(to output: inout RDBOutput) {
        node.take()?.write(to: &output)
        output.write(count: survey.entries.count)
        output.write(id: RDBStreamID(survey.head.last))
        if isAtLeast(.streamListpacks2) {
            output.write(id: RDBStreamID(survey.firstID))
            output.write(id: RDBStreamID(survey.head.lastDeleted))
            output.write(number: UInt64(clamping: survey.head.added))
        }
        output.write(count: survey.groups.count)
    }

    private func writeGroup(_ element: Element, to output: inout RDBOutput) {
        group = element.group.number
        standInName = Array("released".utf8)
        let deliveries: ElementRun = survey[.deliveries(group: group)]
        output.write(string: element.name(after: 1))
        output.write(id: RDBStreamID(element.group.last))
        output.write(number: UInt64(bitPattern: element.group.read ?? -1))
        output.write(count: deliveries.count)
        schedule(.deliveries(deliveries), .consumerCount)
    }

    private func writeDelivery(_ element: Element, to output: inout RDBOutput) {
        let delivery: Delivery = element.delivery
        output.write(fixedID: RDBStreamID(element.entryID))
        output.write(time: delivery.reportedTime)
        output.write(number: UInt64(clamping: delivery.count))
        if delivery.isReleased, isAtLeast(.streamListpacks5) {
            released.items.append((order: delivery.time, id: element.entryID))
        }
    }

    /// Writes what follows a consumer's name.
    private func writeConsumer(
        seen: Int64, active: Int64?, pending: ElementRun, to output: inout RDBOutput
    ) {
        output.write(time: seen)
        if isAtLeast(.streamListpacks3) { output.write(time: active ?? -1) }
        output.write(count: pending.count)
        schedule(.pending(pending))
    }
}
