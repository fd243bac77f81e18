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
    /// The monotonic time before which the directory's archive is not read again.
    private var nextLookup: Int64 = 0
    /// Set if the directory's newest segment could not be confirmed, so that it has to write one after this time.
    private(set) var unconfirmedTime: Int64?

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
        // `kvcli archive prune` adds a segment without entries.
        if trusted.contains(where: {
            ($0.run, $0.end.index, $0.fingerprint) == (tail.run, tail.end.index, tail.fingerprint)
        }) {
            return true
        }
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
    /// - Parameter reported: The directory's newest segment according to its leader. Without it, the store is searched.
    mutating func confirmedTime(beside own: GroupFolder, reported: ArchiveProgress.Tail?) throws
        -> Int64
    {
        guard source.group != .directory else { return .max }
        let now: Int64 = SystemClock.monotonicMilliseconds
        if directory?.segment.endsHistory != true, now >= nextLookup,
            reported == nil || reported != directory?.segment.summary
        {
            let folder: GroupFolder = GroupFolder(
                store: own.store, history: own.history, group: .directory)
            nextLookup = now + 500
            if let newest = try findNewest(in: folder, reported: reported, at: now),
                newest != directory?.segment,
                try isOwn(newest)
            {
                directory = (newest, now)
                if reported != nil { nextLookup = 0 }
            }
            unconfirmedTime = reported == directory?.segment.summary ? nil : reported?.time
        }
        return directory.map { $0.segment.endsHistory ? .max : $0.segment.end.time } ?? -1
    }

    private func findNewest(in folder: GroupFolder, reported: ArchiveProgress.Tail?, at now: Int64)
        throws -> Segment?
    {
        if let reported { return try folder.intactHeader(reported.sequence) }
        guard let directory, now < directory.since + 3000 else {
            return try folder.newest()?.segment
        }
        var newest: Segment = directory.segment
        for step in 1...8 {
            guard let next = try folder.intactHeader(directory.segment.sequence + step) else {
                break
            }
            newest = next
        }
        return newest
    }

    private func isOwn(_ segment: Segment) throws -> Bool {
        let isOwn: Bool? = try GroupSource(
            host: source.host, history: source.history, group: .directory
        ).has(endOf: segment)
        guard isOwn != false else { throw Self.foreign }
        // A cluster that has become a standby soon replaces its log.
        return try isOwn
            ?? (segment.endsHistory && segment.run == directory?.segment.run
                && source.describePrimary() == nil)
    }
}
