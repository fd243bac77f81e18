// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport

struct Job: Codable {
    /// The idempotency key. The client chooses it, so it stays unique after a restore.
    var key: String
    var number: Int
    var text: String
    var due: ClusterTime
}

/// The replicated state: jobs wait until they are due, and then until the leader delivers them.
struct Scheduler: StateMachine, Codable {
    enum Command: Codable {
        case schedule(key: String, text: String, seconds: UInt32)
        case delivered(number: Int)
    }
    enum Output: Codable { case scheduled(number: Int), refused(String), done }
    struct Status: Codable { var accepted: Int, pending: Int, next: [Job] }

    static let status = RaftQuery("status") { (state: Scheduler) in
        Status(
            accepted: state.accepted, pending: state.waiting.count + state.outbox.count,
            next: Array(state.waiting.prefix(10)))
    }

    private(set) var accepted = 0
    /// The jobs that are not due yet, earliest first.
    private(set) var waiting: [Job] = []
    private(set) var outbox: [Job] = []

    init(_: Void) {}

    mutating func apply(_ command: Command, _ context: ApplyContext) -> Output {
        switch command {
        case .schedule(let key, let text, let seconds):
            guard key.utf8.count + text.utf8.count <= 1024 else {
                return .refused("the key and text exceed 1,024 bytes")
            }
            guard waiting.count + outbox.count < 10_000 else {
                return .refused("10,000 jobs are pending; try again later")
            }
            accepted += 1
            let due = context.now + .seconds(seconds)
            let position = waiting.firstIndex { $0.due > due } ?? waiting.endIndex
            waiting.insert(Job(key: key, number: accepted, text: text, due: due), at: position)
            return .scheduled(number: accepted)
        case .delivered(let number):
            outbox.removeAll { $0.number == number }
            return .done
        }
    }

    var nextDeadline: ClusterTime? { waiting.first?.due }

    mutating func advance(to now: ClusterTime) {
        let due = waiting.prefix { $0.due <= now }.count
        outbox += waiting.prefix(due)
        waiting.removeFirst(due)
    }
}
