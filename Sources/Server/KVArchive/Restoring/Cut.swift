// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// Where a restore ends.
package enum RestorePoint: Equatable, Sendable {
    case latest
    /// Before this order time.
    case time(Int64)
    case before(ArchivePosition)
}

/// A causally closed part of a history: the entries before an order time, except that some groups stop earlier.
struct Cut {
    private(set) var time: Int64
    /// The first command that a group leaves out.
    private(set) var stops: [GroupNumber: CommandPosition] = [:]
    /// The commands that may have preceded the named one, but are left out because their order is unknown.
    private(set) var undecidedCount: Int = 0

    /// A group's command that is part of a flush.
    private typealias Flush = (time: Int64, position: CommandPosition)

    /// How far apart the entries of one flush can be, in milliseconds.
    private static var flushSpread: Int64 { 10_000 }

    init(_ point: RestorePoint, in archive: ArchivedHistory) throws {
        switch point {
        case .time(let wanted):
            guard wanted <= archive.lastTime + 1 else {
                throw archive.refusal(
                    "the archive ends before that time; omit --to-time to restore its newest state")
            }
            time = wanted
        case .latest:
            guard let last = archive.ranges.last else {
                throw archive.refusal("a group has no snapshot or no log")
            }
            time = last.upperBound
        case .before(let position):
            time = .max
            try stop(before: position, in: archive)
        }
    }

    private mutating func stop(before position: ArchivePosition, in archive: ArchivedHistory) throws
    {
        let command: CommandPosition = position.command
        let unknown: ArchiveError = archive.refusal("the archive has no command at \(position)")
        guard let group = archive.group(position.group) else { throw unknown }
        stops[position.group] = command
        // A single log can stop after any entry, also after its last.
        if command.offset == 0,
            try group.tail.isOnlyGroup
                || group.folder.intactHeader(group.firstSegment { $0.index.next >= command.index })?
                    .isOnlyGroup == true
        {
            return
        }
        let number: Int = try group.firstSegment { $0.index >= command.index }
        guard number <= group.tail.sequence else { throw unknown }
        let (segment, entries): (Segment, [TimedEntry]) = try group.folder.read(number, after: nil)
        guard let entry = entries.first(where: { $0.index == command.index }),
            let named = LoggedCommand.all(in: entry).first(where: { $0.offset == command.offset })
        else { throw unknown }
        guard !segment.isOnlyGroup else { return }
        let moment: Int64 =
            named.isFlush
            ? try stopAtFlush(named.transaction, of: group, at: entry.time, in: archive)
            : entry.time
        time = moment + 1
        try divide(moment, isFlush: named.isFlush, in: archive)
    }

    /// Stops the other groups at their entries of the same flush, and returns the earliest time of all.
    /// - Parameter transaction: nil for a flush that each group has got by itself, whose entries are matched by their times.
    private mutating func stopAtFlush(
        _ transaction: TransactionID?,
        of named: ArchivedGroup, at moment: Int64, in archive: ArchivedHistory
    ) throws -> Int64 {
        func flushes(in group: ArchivedGroup, since start: Int64) throws -> [Flush] {
            var found: [Flush] = []
            try group.scan(start...moment + Self.flushSpread) { entry in
                for logged in LoggedCommand.all(in: entry)
                where logged.transaction == transaction && (transaction != nil || logged.isFlush) {
                    found.append(
                        (entry.time, CommandPosition(index: entry.index, offset: logged.offset)))
                }
                return true
            }
            return found
        }
        let start: Int64 = moment - Self.flushSpread
        // An earlier flush can have entries on both sides of the start.
        let own: [Int64] = try flushes(in: named, since: start - Self.flushSpread).map(\.time)
        var earliest: Int64 = moment
        for group in archive.groups where group.folder.group != named.folder.group {
            // An entry that is closer to an earlier flush of the named group belongs to that one.
            let sibling: Flush? = try flushes(in: group, since: start).first { other in
                transaction != nil
                    || !own.contains {
                        $0 < moment && abs($0 - other.time) < abs(moment - other.time)
                    }
            }
            stops[group.folder.group] = sibling?.position
            earliest = min(earliest, sibling?.time ?? .max)
        }
        return earliest
    }

    /// Leaves out the commands of the last millisecond that may depend on one that another group leaves out.
    private mutating func divide(_ moment: Int64, isFlush: Bool, in archive: ArchivedHistory) throws
    {
        var omitting: Set<GroupNumber> = []
        var exposed: [GroupNumber: [CommandPosition]] = [:]
        for group in archive.groups {
            let number: GroupNumber = group.folder.group
            let stop: CommandPosition? = stops[number]
            // No cause of a command is later than the stamps before it.
            var stamp: Int64 = 0
            try group.scan(moment...moment) { entry in
                for logged in LoggedCommand.all(in: entry) {
                    let position: CommandPosition = CommandPosition(
                        index: entry.index, offset: logged.offset)
                    if let time = logged.stamp {
                        stamp = max(stamp, time)
                    } else if let stop, position >= stop {
                        // A flush is acknowledged only after all of its entries.
                        if position > stop || !isFlush { omitting.insert(number) }
                    } else if stamp >= moment {
                        exposed[number, default: []].append(position)
                    }
                }
                return true
            }
        }
        while let (number, commands) = exposed.first(where: { !omitting.isSubset(of: [$0.key]) }) {
            (stops[number], exposed[number]) = (commands.first, nil)
            undecidedCount += commands.count
            omitting.insert(number)
        }
    }
}
