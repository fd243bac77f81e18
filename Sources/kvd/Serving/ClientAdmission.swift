// SPDX-License-Identifier: Apache-2.0

import KVGateway
import SwiftRaftPlatform

/// Decides when a starting member accepts Redis clients. Confined to the loop.
///
/// Cluster clients pass `LOADING` on to their applications. So a node that has replicas lets connections wait in the
/// kernel for a moment, which is enough for a quick restart. After a slow one, clients have learned that the node is down.
final class ClientAdmission: TurnTaker {
    private let loop: EventLoop
    private let backEnd: BackEnd
    private let deadline: UInt64
    private var admit: (() -> Void)?

    init(on loop: EventLoop, waits: Bool, until backEnd: BackEnd, admit: @escaping () -> Void) {
        (self.loop, self.backEnd, self.admit) = (loop, backEnd, admit)
        deadline = waits ? SystemClock.monotonicNanoseconds() + 2_000_000_000 : 0
        loop.add(self, phase: .flush)
    }

    func turn(now: UInt64) -> Turn {
        guard now >= deadline || backEnd.isServing else {
            return Turn(deadline: deadline, again: false)
        }
        admit.take()?()
        loop.remove(self)
        return .idle
    }
}
