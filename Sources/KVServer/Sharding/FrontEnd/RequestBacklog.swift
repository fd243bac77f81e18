// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// Owns the requests of one connection that wait for those in flight, in order.
struct RequestBacklog {
    private(set) var byteCount: Int = 0
    private var requests: Queue<RoutedRequest> = Queue()

    private static var longestPipeline: Int { 512 }

    var isEmpty: Bool { requests.isEmpty }

    var first: RoutedRequest? { requests.first }

    var last: RoutedRequest? { requests.isEmpty ? nil : requests[requests.count - 1] }

    var all: [RoutedRequest] { (0..<requests.count).map { requests[$0] } }

    mutating func append(_ request: RoutedRequest) {
        requests.append(request)
        byteCount += request.byteCount
    }

    mutating func prepend(_ earlier: [RoutedRequest]) {
        guard !earlier.isEmpty else { return }
        for request in earlier + exchange(&self, with: RequestBacklog()).all { append(request) }
    }

    @discardableResult
    mutating func removeFirst(_ count: Int = 1) -> [RoutedRequest] {
        let removed: [RoutedRequest] = (0..<count).compactMap { _ in requests.popFirst() }
        byteCount -= removed.reduce(0) { $0 + $1.byteCount }
        // The queue keeps removed elements for a while.
        if requests.isEmpty { requests = Queue() }
        return removed
    }

    /// How many of the first requests take fewer rounds as one transaction; 0 if they do not.
    func pipelineLength(by owners: SlotOwners) -> Int {
        var (count, rounds): (Int, Int) = (0, 0)
        var (hasWrites, hasLongReplies): (Bool, Bool) = (false, false)
        var group: GroupNumber?
        while count < min(requests.count, Self.longestPipeline) {
            let request: RoutedRequest = requests[count]
            guard request.mayJoinPipeline, request.version == requests[0].version,
                request.consistency == requests[0].consistency,
                case .slot(let slot) = request.target,
                // A write cannot be repeated alone if the replies turn out to be too long together.
                !((hasWrites || request.isWrite) && (hasLongReplies || request.mayHaveLongReply))
            else { break }
            (hasWrites, hasLongReplies) = (
                hasWrites || request.isWrite, hasLongReplies || request.mayHaveLongReply
            )
            if exchange(&group, with: owners[slot].group) != group { rounds += 1 }
            count += 1
        }
        return rounds > (hasWrites ? 3 : 2) ? count : 0
    }
}
