// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft

/// Owns the requests of one connection that wait for those in flight, in order.
struct RequestBacklog {
    private(set) var byteCount: Int = 0
    private var requests: Queue<RoutedRequest> = Queue()

    var count: Int { requests.count }
    var isEmpty: Bool { requests.isEmpty }

    var first: RoutedRequest? { requests.first }

    var last: RoutedRequest? { requests.isEmpty ? nil : requests[requests.count - 1] }

    var all: [RoutedRequest] { (0..<requests.count).map { requests[$0] } }

    func prefix(_ count: Int) -> ArraySlice<RoutedRequest> { requests.elements.prefix(count) }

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
        let removed: [RoutedRequest] = Array(prefix(count))
        requests.removeFirst(removed.count)
        byteCount -= removed.reduce(0) { $0 + $1.byteCount }
        // The queue keeps removed elements for a while.
        if requests.isEmpty {
            requests = Queue()
        } else if removed.first?.isLong == true {
            requests.releaseRemoved()
        }
        return removed
    }

}
