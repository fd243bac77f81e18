// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns a front end's searches of all groups. It ends them at their timeouts, and merges their results in slices.
///
/// A connection has at most one.
final class SpreadSearches {
    private final class Search {
        let fanOut: FanOut
        /// The search is removed before its connection.
        unowned let router: ConnectionRouter
        let timesOutAt: UInt64
        let abandonedAt: UInt64
        var isCancelled: Bool = false
        var merge: SearchMerge?
        var encoder: ReplyEncoder?

        init(_ fanOut: FanOut, _ router: ConnectionRouter, start: UInt64, timeout: Int?) {
            (self.fanOut, self.router) = (fanOut, router)
            timesOutAt = timeout.map { start + UInt64(clamping: $0) } ?? .max
            abandonedAt = start + LongReadOptions.abandonedMilliseconds
        }

        var deadline: UInt64 {
            guard !isCancelled else { return .max }
            return min(timesOutAt, router.connection.input.isAbandoned ? abandonedAt : .max)
        }

        /// - Returns: nil if more slices have to follow.
        func proceed(_ length: Int) -> Reply? {
            var steps: Int = length
            if let encoder {
                return encoder.encode(&steps) ? .buffer(exchange(&encoder.bytes, with: [])) : nil
            }
            guard let reply = merge?.proceed(&steps) else { return nil }
            if case .error(let error) = reply { return .refused(error.text) }
            (merge, encoder) = (
                nil, ReplyEncoder(reply, ReplyWriter(version: fanOut.request.version))
            )
            return nil
        }
    }

    /// When a search may time out, in milliseconds.
    private(set) var nextCheck: UInt64 = .max
    /// By the slot of the connection.
    private var searches: [UInt32: Search] = [:]
    /// Those that have all of their parts, in the order of their next slices.
    private var merging: Queue<Search> = Queue()

    var hasWork: Bool { !merging.isEmpty }

    /// Takes a request that is being sent to all groups, if it is a search.
    func add(_ fanOut: FanOut, of router: ConnectionRouter) {
        let request: RoutedRequest = fanOut.request
        guard case .read(let command, _) = request.body, command.spec.usesIndexes else { return }
        let start: UInt64 = request.startedAt ?? router.connection.context.now
        request.startedAt = start
        let search: Search = Search(
            fanOut, router, start: start, timeout: command.queryTimeout(in: request.bytes))
        searches[router.connection.id.index] = search
        nextCheck = min(nextCheck, search.deadline)
    }

    /// Call it when the last part of a connection's request has arrived.
    /// - Returns: False if there is nothing to merge.
    func beginMerge(of id: ConnectionID) -> Bool {
        guard let search = searches[id.index], let merge = search.fanOut.takeMerge() else {
            remove(of: id)
            return false
        }
        search.merge = merge
        merging.append(search)
        return true
    }

    /// - Returns: nil unless the connection's results were being merged.
    func stopMerge(of id: ConnectionID) -> FanOut? {
        guard let search = searches[id.index], search.merge != nil || search.encoder != nil else {
            return nil
        }
        remove(of: id)
        return search.fanOut
    }

    func remove(of id: ConnectionID) {
        guard let search = searches.removeValue(forKey: id.index) else { return }
        merging.removeAll { $0 === search }
        if searches.isEmpty { nextCheck = .max }
    }

    /// Has the deadlines checked, because one may have changed.
    func review() { if !searches.isEmpty { nextCheck = 0 } }

    func resume(in context: FrontEndContext) {
        if context.now >= nextCheck { cancelOverdue(at: context.now) }
        guard hasWork else { return }
        let options: LongReadOptions = context.options.longReads
        var budget: SliceBudget = SliceBudget(options, context.options.process.services)
        while let search = merging.popFirst() {
            if let reply = search.proceed(options.sliceSteps) {
                remove(of: search.router.connection.id)
                search.router.placer.answer(search.fanOut.request, with: reply)
            } else {
                merging.append(search)
            }
            guard budget.allowsAnotherSlice() else { return }
        }
    }

    private func cancelOverdue(at now: UInt64) {
        nextCheck = .max
        for (_, search) in searches.sorted(by: { $0.key < $1.key }) {
            if now >= search.deadline {
                search.isCancelled = true
                search.router.placer.cancelFanOut(
                    with: now >= search.timesOutAt ? .queryTimeout : .queryAbandoned)
            }
            nextCheck = min(nextCheck, search.deadline)
        }
    }
}
