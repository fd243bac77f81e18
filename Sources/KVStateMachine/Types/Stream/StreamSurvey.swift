// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// What one pass over a stream's elements finds out: where each part of the stream is, and which RDB encoding it needs.
struct StreamSurvey {
    /// The elements of one group, consumer or producer, identified by their numbers.
    enum Part: Hashable {
        case deliveries(group: UInt64)
        case consumers(group: UInt64)
        case pending(group: UInt64, consumer: UInt64)
        case records(producer: UInt64)
    }

    /// The next element.
    private(set) var position: ElementPosition = ElementPosition()
    private(set) var head: StreamHead = StreamHead()
    private(set) var idempotency: IdempotencySettings = IdempotencySettings()
    private(set) var firstID: EntryID = .zero
    private(set) var entries: ElementRun = ElementRun()
    private(set) var groups: ElementRun = ElementRun()
    private(set) var producers: ElementRun = ElementRun()
    private(set) var nodes: StreamNodeCounter = StreamNodeCounter()

    private let now: Int64
    private var parts: [Part: ElementRun] = [:]
    /// The part that was extended last. It is newer than its entry in `parts`, and saves hashing for each element.
    private var latest: (part: Part, run: ElementRun)?
    private var hasActiveTimes: Bool = false
    private var hasLiveRecords: Bool = false
    private var hasReleasedEntries: Bool = false

    init(at now: Int64) {
        self.now = now
    }

    subscript(part: Part) -> ElementRun {
        if let latest, latest.part == part { return latest.run }
        return parts[part] ?? ElementRun()
    }

    /// The oldest encoding that holds all of the stream, or as much of it as Valkey can.
    func type(in dialect: RDBDialect) -> RDBType {
        if dialect == .redis {
            let usual: IdempotencySettings = IdempotencySettings()
            let isConfigured: Bool =
                idempotency.duration != usual.duration
                || idempotency.maximumSize != usual.maximumSize
            if hasReleasedEntries { return .streamListpacks5 }
            if hasLiveRecords || isConfigured { return .streamListpacks4 }
        }
        if hasActiveTimes { return .streamListpacks3 }
        let hasCounters: Bool =
            groups.count > 0 || head.lastDeleted > .zero || head.added != entries.count
        return hasCounters ? .streamListpacks2 : .streamListpacks
    }

    mutating func add(_ element: Element) {
        defer { position.move(past: element) }
        switch StreamElement(rawValue: element.name[0]) {
        case .stream? where element.name.count > 1: addSubelement(element)
        case .stream?: head = Elements(.stream, page: element.bytes).stream
        case .group?: groups.append(at: position)
        case .consumer?:
            extend(.consumers(group: element.number(inNameAt: 1)))
            if element.consumer.active != element.consumer.seen { hasActiveTimes = true }
        case .delivery?:
            extend(.deliveries(group: element.number(inNameAt: 1)))
            if element.delivery.isReleased { hasReleasedEntries = true }
        case .pending?:
            extend(
                .pending(group: element.number(inNameAt: 1), consumer: element.number(inNameAt: 9)))
        case .entry?:
            if entries.count == 0 { firstID = element.entryID }
            entries.append(at: position)
            _ = nodes.add(element)
        case .name?, nil: break
        }
    }

    private mutating func addSubelement(_ element: Element) {
        switch StreamSubelement(rawValue: element.name[1]) {
        case .settings?: idempotency = Elements(.stream, page: element.bytes).idempotency
        case .producer?: producers.append(at: position)
        case .record?:
            extend(.records(producer: element.nameNumber(0)))
            if element.record.id.milliseconds >= idempotency.oldestMilliseconds(at: now) {
                hasLiveRecords = true
            }
        case .token?, .recordExpiry?, .producerExpiry?, .idleIndex?, .idleEntry?, nil: break
        }
    }

    private mutating func extend(_ part: Part) {
        var run: ElementRun = self[part]
        run.append(at: position)
        if let latest, latest.part != part { parts[latest.part] = latest.run }
        latest = (part, run)
    }
}

/// Divides a stream's entries into nodes of the size that Redis uses by default.
struct StreamNodeCounter {
    private(set) var count: Int = 0
    private var entriesInNode: Int = 0
    private var bytesInNode: Int = 0

    /// - Returns: True if the entry starts a node.
    mutating func add(_ entry: Element) -> Bool {
        let isFirst: Bool =
            count == 0 || entriesInNode == 100 || bytesInNode + entry.value.count > 4096
        if isFirst { (count, entriesInNode, bytesInNode) = (count + 1, 0, 0) }
        entriesInNode += 1
        bytesInNode += entry.value.count
        return isFirst
    }
}

extension Element {
    fileprivate func number(inNameAt offset: Int) -> UInt64 {
        name.load(UInt64.self, at: offset).byteSwapped
    }
}
