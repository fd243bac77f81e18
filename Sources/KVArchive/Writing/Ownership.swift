// SPDX-License-Identifier: Apache-2.0

import KVShipping
import KVStateMachine
import Raft
import SwiftRaftPlatform

/// Keeps a cluster from continuing a history that a copy of it has continued differently.
struct Ownership {
    private let source: GroupSource
    /// The latest segments that are known to have this cluster's entries.
    private var trusted: [Segment] = []
    /// A segment that cannot be compared with the log, and when it was first seen.
    private var unverified: (segment: Segment, since: Int64)?
    /// The directory's newest segment that is known to be this cluster's, and when it was found.
    private var directory: (segment: Segment, since: Int64)?
    private var foreignRun: LogPoint?

    private static var foreign: ArchiveError {
        .refused(
            "another cluster with the same id has written to this archive; one of them runs on a copy of the data directories, and needs another --archive URL"
        )
    }

    init(_ source: GroupSource) { self.source = source }

    static func writers(_ description: ClusterDescription) -> [UInt32] {
        description.addresses.sorted().prefix(16).map {
            CRC32C.checksum(Array($0.utf8), in: 0..<$0.utf8.count)
        }
    }

    mutating func trust(_ segment: Segment) { trusted = trusted.suffix(1) + [segment] }

    /// - Returns: True if the log continues the segment, and false if it may only follow after a gap.
    mutating func check(_ tail: Segment) throws -> Bool {
        if trusted.contains(tail) { return true }
        if let isOwn = try source.has(endOf: tail) {
            foreignRun = isOwn ? nil : tail.run
            if isOwn { return true }
        }
        guard foreignRun != tail.run else { throw Self.foreign }
        // The directory decides for the other groups.
        guard source.group == .directory else { return false }
        guard Self.writers(try source.host.describe()).contains(where: tail.writers.contains) else {
            throw Self.foreign
        }
        let now: Int64 = SystemClock.monotonicMilliseconds
        if unverified?.segment != tail { unverified = (tail, now) }
        guard let unverified, now >= unverified.since + 3000 else {
            throw ArchiveError.unavailable(
                "waiting to see whether another cluster writes to this archive")
        }
        return false
    }

    /// The order time up to which the directory's archive is this cluster's. A data group archives no further, so that
    /// two clusters cannot each win some of the groups.
    mutating func confirmedTime(beside own: GroupFolder) throws -> Int64 {
        guard source.group != .directory, directory?.segment.endsHistory != true else {
            return .max
        }
        let folder: GroupFolder = GroupFolder(
            store: own.store, history: own.history, group: .directory)
        let now: Int64 = SystemClock.monotonicMilliseconds
        var newest: Segment? = directory?.segment
        if let directory, now < directory.since + 3000 {
            for step in 1...8 {
                guard let next = try folder.intactHeader(directory.segment.sequence + step) else {
                    break
                }
                newest = next
            }
        } else {
            newest = try folder.newest()?.segment
        }
        if let newest, newest != directory?.segment {
            let isOwn: Bool? = try GroupSource(
                host: source.host, history: source.history, group: .directory
            ).has(endOf: newest)
            guard isOwn != false else { throw Self.foreign }
            // A cluster that has become a standby soon replaces its log.
            if try isOwn
                ?? (newest.endsHistory && newest.run == directory?.segment.run
                    && source.describePrimary() == nil)
            {
                directory = (newest, now)
            }
        }
        return directory.map { $0.segment.endsHistory ? .max : $0.segment.end.time } ?? -1
    }
}
