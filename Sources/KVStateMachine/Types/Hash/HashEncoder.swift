// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// Encodes a hash with field TTLs. Its elements are the fields without a TTL, followed by the elements of its ``ExpiringFields``.
final class HashEncoder: CollectionEncoder {
    private let key: RDBKey?
    private let layout: CollectionLayout
    private let now: Int64
    /// The next element of the first pass; nil after that pass.
    private var surveyed: ElementPosition? = ElementPosition()
    /// The fields that remain to be written. Those that are due are in neither run.
    private var expiring: ElementRun = ElementRun()
    private var persistent: ElementRun = ElementRun()
    /// nil if no field has a TTL.
    private var earliestDeadline: Int64?

    /// Redis refuses a later expiry time, which Valkey allows. It is in the year 10889.
    private static let latestDeadlineOfRedis: Int64 = 1 << 48 - 1

    init(of key: RDBKey?, _ layout: CollectionLayout, at now: Int64) {
        self.key = key
        self.layout = layout
        self.now = now
    }

    var need: EncoderNeed {
        if let surveyed { return .element(surveyed) }
        if expiring.count > 0 { return .element(expiring.start) }
        return persistent.count > 0 ? .element(persistent.start) : .nothing
    }

    func take(_ element: Element, to output: inout RDBOutput) {
        if let position = surveyed {
            survey(element, at: position)
            if surveyed == nil { writeHeader(to: &output) }
        } else if expiring.count > 0 {
            expiring = expiring.droppingFirst(element)
            if let field = Self.expiringField(element) { write(field, to: &output) }
        } else {
            persistent = persistent.droppingFirst(element)
            write(HashField(element), to: &output)
        }
    }

    func proceed(_: inout Int, to _: inout RDBOutput) {}

    /// nil for an element of the index by name, which follows the last field.
    private static func expiringField(_ element: Element) -> HashField? {
        let isField: Bool =
            element.name.count >= ExpiringFields.deadlineBytes && element.name[0] < 0x80
        return isField ? HashField(expiring: element) : nil
    }

    private func survey(_ element: Element, at position: ElementPosition) {
        var next: ElementPosition = position
        next.move(past: element)
        surveyed = next.offset < layout.byteCount ? next : nil
        guard layout.isExpiring(position) else { return persistent.append(at: position) }
        guard let deadline = Self.expiringField(element)?.deadline else { return surveyed = nil }
        guard deadline > now else { return }
        expiring.append(at: position)
        earliestDeadline = earliestDeadline ?? min(deadline, Self.latestDeadlineOfRedis)
    }

    private func writeHeader(to output: inout RDBOutput) {
        guard expiring.count + persistent.count > 0 else { return }
        switch (earliestDeadline, output.dialect) {
        case (nil, _): output.beginValue(.hash, of: key)
        case (_?, .valkey): output.beginValue(.hashWithExpiries, of: key)
        case (let earliest?, .redis):
            output.beginValue(.hashWithExpiries2, of: key)
            output.write(time: earliest)
        }
        output.write(count: expiring.count + persistent.count)
    }

    private func write(_ field: HashField, to output: inout RDBOutput) {
        if let earliest = earliestDeadline, output.dialect == .redis {
            // Zero means no TTL, so the difference is stored plus one.
            let stored: Int64? = field.deadline.map {
                min($0, Self.latestDeadlineOfRedis) &- earliest &+ 1
            }
            output.write(number: UInt64(clamping: stored ?? 0))
        }
        output.write(string: field.name)
        output.write(string: field.value)
        if earliestDeadline != nil, output.dialect == .valkey {
            output.write(time: field.deadline ?? -1)
        }
    }
}
