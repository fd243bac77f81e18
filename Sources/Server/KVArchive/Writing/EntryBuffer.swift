// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import Raft
import SwiftRaftPlatform

/// The entries that have been read from a group, but are not yet in a segment.
struct EntryBuffer {
    enum End { case history, compacted }

    private(set) var entries: [TimedEntry] = []
    /// Why no more entries follow.
    private(set) var end: End?
    /// The group's clock at the latest read, and the monotonic time then.
    private(set) var clock: (time: Int64, at: Int64) = (0, 0)
    private var decoder: ShipmentDecoder
    /// The order time of the newest entry that has been read.
    private(set) var time: Int64
    private(set) var byteCount: Int = 0
    /// The newest entry that is not just a stamp.
    private var lastChange: LogIndex = .zero

    init(after point: LogPoint) {
        (decoder, time) = (ShipmentDecoder(after: point.index), point.time)
    }

    var isFull: Bool { byteCount >= 16 << 20 }

    /// True if it holds more than stamps, or so many of them that the log could be compacted.
    var hasNews: Bool {
        end != nil || byteCount > 256 << 10 || entries.first.map { $0.index <= lastChange } == true
    }

    /// True if the group had more entries than the buffer could take.
    private(set) var isBehind: Bool = false

    /// - Parameter stamps: Whether a sharded group first logs an `OrderStamp`.
    /// - Parameter noteChange: Gets the order time of each new entry that is not just a stamp.
    mutating func fill(from source: GroupSource, stamps: Bool, noteChange: (Int64) -> Void) throws {
        var goal: LogIndex?
        while end == nil, !isFull, goal.map({ decoder.index < $0 }) ?? true {
            let shipment: GroupShipment
            do {
                shipment = try source.read(
                    .entries(
                        after: decoder.index, offset: decoder.offset, count: GroupSource.partBytes,
                        heartbeat: stamps && goal == nil ? 10 : nil))
            } catch ArchiveError.gone {
                return end = .compacted
            }
            clock = (shipment.header.time, SystemClock.monotonicMilliseconds)
            goal = goal ?? shipment.header.index
            for shipped in try decoder.decode(shipment.bytes) {
                guard !shipped.endsHistory else { return end = .history }
                entries.append(TimedEntry(shipped, advancing: &time))
                byteCount += shipped.entry.bytes.count
                guard !EntryOrder(shipped, after: time).isOnlyStamps else { continue }
                lastChange = shipped.entry.index
                noteChange(time)
            }
            isBehind = isFull
            if shipment.bytes.isEmpty { return }
        }
    }

    mutating func take(through limit: Int64) -> [TimedEntry] {
        let taken: [TimedEntry] = Array(entries.prefix { $0.time <= limit })
        entries.removeFirst(taken.count)
        byteCount -= taken.reduce(0) { $0 + $1.shipped.entry.bytes.count }
        return taken
    }
}
