// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine
import Raft

/// Chooses the queued requests of a connection that need fewer round trips as a pipeline than one by one, and limits
/// their number.
struct PipelinePlanner {
    enum Method {
        /// See ``ReadPipeline``, ``LockedPipeline`` and ``MergedPipeline``.
        case read, locked, merged
    }

    /// True if the connection's latest requests have run as a pipeline.
    ///
    /// The next request then waits for those that arrive with it. Sent at once, it would take a round and a log entry by itself.
    private(set) var expectsPipeline: Bool = false
    private var limit: Int = Self.longest
    private var bypass: PipelineContention.Bypass = PipelineContention.Bypass()

    private static var longest: Int { 4096 }
    private static var longestMerged: Int { 512 }
    /// How many commands for one group may join a transaction because they lie between two commands across groups.
    private static var longestGap: Int { 32 }
    /// The bytes of replies that a pipeline should not exceed.
    static var replyBytes: Int { 8 << 20 }

    mutating func noteSuccess(count: Int) { limit = min(Self.longest, max(limit, 4 * count)) }

    mutating func shorten(to count: Int) { limit = min(Self.longest, max(8, count)) }

    /// - Returns: True if the requests of the pipeline, and for a while those of similar ones, are to run alone.
    mutating func bypassesLocks(afterConflictOf pipeline: Pipeline) -> Bool {
        let (router, now): (ConnectionRouter, UInt64) = (pipeline.router, pipeline.operation.now)
        bypass = router.links.contention.noteConflict(of: router.connection.id, at: now)
        return bypass.covers(pipeline.requests.count, at: now)
    }

    mutating func noteStart(isPipeline: Bool) { expectsPipeline = isPipeline }

    /// - Returns: nil if the first request runs alone.
    func plan(for router: ConnectionRouter, by table: RoutingTable) -> (method: Method, count: Int)?
    {
        guard router.backlog.count > 1, let first = router.backlog.first, !first.isMessage,
            table.supportsTransactions
        else { return nil }
        let requests: ArraySlice<RoutedRequest> = router.backlog.prefix(limit)
        guard table.supportsDatabases, first.group(by: table.map.owners) != nil else {
            return Self.planMerged(requests.prefix(Self.longestMerged), router.placer, table)
        }
        guard !bypass.covers(router.backlog.count, at: router.connection.context.now) else {
            return nil
        }
        return Self.planIndependent(requests, router.placer, table)
    }

    private static func planIndependent(
        _ requests: ArraySlice<RoutedRequest>, _ placer: RequestPlacer, _ table: RoutingTable
    ) -> (Method, Int)? {
        var (extent, onlyReads): (Extent, Bool) = (Extent(), true)
        let (owners, consistency): (SlotOwners, ReadConsistency?) = (
            table.map.owners, requests.first?.consistency
        )
        for request in requests {
            guard request.mayJoinPipeline, let group = request.group(by: owners) else { break }
            let state: RoutingTable.Availability = placer.availability(
                of: group, for: request, table)
            guard state != .electing, extent.add(request, to: state == .down ? extent.group : group)
            else { break }
            onlyReads =
                onlyReads && request.consistency == consistency && ReadPipeline.accepts(request)
        }
        guard extent.rounds > (onlyReads ? 2 : 3), onlyReads || !table.isStandby else { return nil }
        return (onlyReads ? .read : .locked, extent.count)
    }

    /// Before ``StoreFeature/pipelineLocks``, independent commands are merged too.
    private static func planMerged(
        _ requests: ArraySlice<RoutedRequest>, _ placer: RequestPlacer, _ table: RoutingTable
    ) -> (Method, Int)? {
        var (extent, count): (Extent, Int) = (Extent(), 0)
        let hasScripts: Bool =
            table.supportsDatabases && requests.first?.body.commandID?.isScript == true
        for request in requests {
            let group: GroupNumber? = request.group(by: table.map.owners)
            guard extent.count - count <= longestGap, request.mayJoinPipeline,
                request.version == requests.first?.version,
                request.consistency == requests.first?.consistency,
                request.groups(by: table.map.owners).allSatisfy({
                    placer.availability(of: $0, for: request, table) == .serving
                }),
                MergedPipeline.accepts(
                    request, isAcrossGroups: group == nil, hasScripts: hasScripts),
                extent.add(request, to: group),
                table.supportsDatabases || extent.longestWrite == 0 || extent.longReplies == 0,
                table.supportsDatabases || !request.keys.hasScripts
            else { break }
            if group == nil || !table.supportsDatabases { count = extent.count }
        }
        return count > 1 && extent.rounds > 3 ? (.merged, count) : nil
    }

    /// The size of consecutive requests.
    private struct Extent {
        var count: Int = 0
        /// How many round trips the requests would take without a pipeline.
        var rounds: Int = 0
        var group: GroupNumber?
        var longestWrite: Int = 0
        var longReplies: Int = 0

        /// - Parameter next: nil for several groups.
        /// - Returns: False if reads of the pipeline's own writes could give too long replies. No group can measure
        ///   those in advance.
        mutating func add(_ request: RoutedRequest, to next: GroupNumber?) -> Bool {
            if request.isWrite { longestWrite = max(longestWrite, request.bytes.count) }
            if request.mayHaveLongReply { longReplies += 1 }
            guard longestWrite * longReplies <= replyBytes else { return false }
            rounds += next == nil ? 3 : next == group ? 0 : 1
            (count, group) = (count + 1, next)
            return true
        }
    }
}
