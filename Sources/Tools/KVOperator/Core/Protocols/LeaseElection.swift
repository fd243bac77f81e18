// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftJSON

/// Decides when this process may write itself into a `Lease`.
///
/// It never compares the clocks of two machines. A lease has expired when this process has seen it
/// unchanged for its whole duration.
struct LeaseElection {
    let identity: String
    let durationSeconds: Int
    private var seen: (spec: JSON, since: Int)?

    init(identity: String, durationSeconds: Int) {
        (self.identity, self.durationSeconds) = (identity, durationSeconds)
    }

    /// Returns the spec to write, or nil while another process holds the lease.
    /// - Parameters:
    ///   - spec: The lease's current spec; null if there is no lease.
    ///   - now: Monotonic milliseconds.
    ///   - time: The wall-clock time for the lease's timestamps.
    mutating func bid(on spec: JSON, now: Int, time: String) -> JSON? {
        // Deleting a lease does not stop its holder at once.
        if spec.isPresent, seen?.spec != spec { seen = (spec, now) }
        let (last, since): (JSON, Int) = seen ?? (.null, now)
        let holder: String = last["holderIdentity"].asString ?? ""
        let hasExpired: Bool =
            (now - since) / 1000 >= last["leaseDurationSeconds"].asCount ?? durationSeconds
        guard holder == identity || holder.isEmpty || hasExpired else { return nil }
        let renewed: JSON = last.merging([
            "holderIdentity": "\(identity)", "leaseDurationSeconds": .integer(durationSeconds),
            "renewTime": "\(time)",
        ])
        guard holder != identity else { return renewed }
        let transitions: Int = last["leaseTransitions"].asCount.map { $0 % Int(Int32.max) + 1 } ?? 0
        return renewed.merging([
            "acquireTime": "\(time)", "leaseTransitions": .integer(transitions),
        ])
    }
}
