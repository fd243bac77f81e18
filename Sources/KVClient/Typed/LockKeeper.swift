// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// Keeps a lock for as long as a closure runs, and then releases it.
struct LockKeeper: Sendable {
    private let lock: KV.Lock
    private let ttl: Duration
    /// The lock is extended when its lease has this much time left.
    private let margin: Duration

    init(_ lock: KV.Lock, ttl: Duration) {
        (self.lock, self.ttl) = (lock, ttl)
        margin = .nanoseconds(ttl.nanoseconds / 3 * 2)
    }

    /// Renewal and release have their own tasks, so that cancelling the caller reaches only the closure.
    func run<Success: Sendable>(_ body: @escaping @Sendable (KV.Lock) async throws -> Success)
        async throws -> Success
    {
        // A slow acquisition may have used up the first lease.
        let isFresh: Bool = timeUntilRenewal(of: lock.firstLease) > .zero
        guard let lease = isFresh ? lock.firstLease : await renew(within: ttl) else {
            _ = await release()
            throw Task.isCancelled ? ClientError.cancelled : lock.lost
        }
        let work: Task<Success, any Error> = Task { try await body(lock) }
        let renewal: Task<Bool, Never> = Task {
            let isKept: Bool = await renewUntilCancelled(lease)
            if !isKept { work.cancel() }
            return isKept
        }
        let result: Result<Success, any Error> = await withTaskCancellationHandler {
            await work.result
        } onCancel: {
            work.cancel()
        }
        renewal.cancel()
        let (wasKept, wasHeldToEnd): (Bool, Bool) = (await renewal.value, await release())
        guard wasKept else { throw lock.lost }
        let success: Success = try result.get()
        guard wasHeldToEnd else { throw lock.lost }
        return success
    }

    /// - Returns: False as soon as the lock is lost or may have expired.
    private func renewUntilCancelled(_ first: TimeBudget) async -> Bool {
        var lease: TimeBudget = first
        while (try? await Task.sleep(for: timeUntilRenewal(of: lease))) != nil {
            guard let next = await renew(within: lease.left) else { break }
            lease = next
        }
        return await isReleased(within: lease) || Task.isCancelled
    }

    /// Whether the closure has released the lock. It waits for a pending release, whose effect may be visible already.
    private func isReleased(within budget: TimeBudget) async -> Bool {
        while lock.releases.withLock({ $0.pending > 0 }), !budget.isSpent, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(5))
        }
        return lock.releases.withLock { $0.hasSucceeded }
    }

    private func timeUntilRenewal(of lease: TimeBudget) -> Duration {
        max(.zero, (lease.left ?? .zero) - margin)
    }

    private func renew(within timeout: Duration?) async -> TimeBudget? {
        let lease: TimeBudget = TimeBudget(ttl)
        let isHeld: Bool? = try? await lock.client.execute(lock.renewal(ttl), timeout: timeout)
        return isHeld == true ? lease : nil
    }

    /// - Returns: True if the key still had this holder's value, which proves that there was no other holder in between.
    private func release() async -> Bool {
        await Task {
            if !lock.releases.withLock({ $0.hasSucceeded }) { _ = try? await lock.release() }
            return await isReleased(within: TimeBudget(ttl))
        }.value
    }
}
