// SPDX-License-Identifier: Apache-2.0

/// Tuning options for the consensus algorithm.
public struct CoreOptions: Sendable, Hashable {
    /// The interval between a leader's periodic heartbeats.
    public var heartbeatInterval: Interval = .milliseconds(60)
    /// The shortest election timeout. A follower starts a pre-vote after a timeout without contact from the leader.
    ///
    /// The value must be at least four heartbeat intervals. A member may start a pre-vote sooner, for example if the
    /// leader's connection breaks: see ``electionDelayAfterDisconnect``.
    public var electionTimeoutMinimum: Interval = .milliseconds(300)
    /// The longest election timeout. Timeouts are chosen uniformly between the minimum and this.
    ///
    /// A leader steps down after this long without contact from a majority, unless they may be applying a slow entry.
    public var electionTimeoutMaximum: Interval = .milliseconds(600)
    /// The range of the random delay before a follower starts a pre-vote after its connection from the leader breaks.
    ///
    /// With leases, the follower first waits until its promise not to vote has ended. The range also applies to the
    /// first election of a new group, and to a pre-vote that a member had to postpone.
    public var electionDelayAfterDisconnect: ClosedRange<Interval> =
        .milliseconds(20)...Interval.milliseconds(120)
    /// Whether the leader serves reads under a lease, without messages (dissertation §6.4.1).
    ///
    /// A leader gets a lease when a majority answers its heartbeat. Those members promise not to vote for the minimum
    /// election timeout, except in a leadership transfer. So failover takes longer. Use the same value on all members,
    /// and see ``RaftNode/setUsesLeases(_:)`` to change it.
    public var usesLeases = false
    /// The maximum drift of a member's monotonic clock (``MonotonicTime``), in parts per million.
    ///
    /// Only leases depend on this value. It must be the same on all members.
    public var clockDrift = 10_000
    /// The maximum bytes of entries in one append message. A longer entry is sent alone.
    public var appendBytes = 256 << 10
    /// The maximum number of append messages in flight to one follower.
    ///
    /// The default is high, so that the leader sends new entries without delay. Entries are still batched at the disk,
    /// where one sync can cover many messages. A limit of 2, which forces larger messages, reduced throughput by 15 %
    /// with 50 client connections on one machine. It gained nothing when clients pipelined their commands.
    public var inflightMessages = 256
    /// The bytes of entries in flight to one follower at which the leader stops sending more.
    ///
    /// Entries are in flight until the follower reports that it has received them. See also ``unwrittenBytes``.
    public var inflightBytes = 16 << 20
    /// Once this many bytes wait for a follower's disk, its entries count as in flight until they are synced, rather
    /// than until they are received. So the leader soon stops sending more.
    public var unwrittenBytes = 64 << 20
    /// The maximum number of reads that may wait on one member, for example for a read index or for entries to be
    /// applied.
    ///
    /// The same number limits a second, separate queue on a leader: the read index requests that wait for leadership to
    /// be confirmed.
    public var waitingReads = 16_384

    /// Whether heartbeats are due at multiples of their interval, so that those of all groups in a
    /// process coincide.
    package var alignsHeartbeats = false

    /// Creates the default options.
    public init() {}

    /// Sets the minimum election timeout, the maximum to twice that, and the heartbeat interval to a fifth of it.
    /// - Parameter minimum: The minimum election timeout. Use the same value on all members.
    public mutating func setElectionTimeout(_ minimum: Interval) {
        electionTimeoutMinimum = minimum
        electionTimeoutMaximum = minimum * 2
        heartbeatInterval = Interval(nanoseconds: minimum.nanoseconds / 5)
    }

    /// Returns when the next periodic heartbeat is due, after one at `now`.
    ///
    /// That is one interval later. With ``alignsHeartbeats``, it is the next multiple of the interval, which may be
    /// sooner.
    func heartbeatDeadline(after now: MonotonicTime) -> MonotonicTime {
        guard alignsHeartbeats else { return now + heartbeatInterval }
        let interval = heartbeatInterval.nanoseconds
        return now + Interval(nanoseconds: interval - now.nanoseconds % interval)
    }

    /// The length of a lease on the leader's clock, measured from the sending of the heartbeat that earned it.
    ///
    /// It is the minimum election timeout, shortened by the clock drift. So the lease ends before a voter's promise not
    /// to vote does, even if the leader's clock is slow and the voter's is fast (dissertation §6.4.1).
    var leaseDuration: Interval {
        let (part, whole) = (UInt64(1_000_000 - clockDrift), UInt64(1_000_000 + clockDrift))
        return Interval(nanoseconds: electionTimeoutMinimum.nanoseconds / whole * part)
    }

    /// How long the leader waits for its fastest followers to confirm its leadership for a read, before
    /// it asks all followers.
    var readRoundTimeout: Interval { Interval(nanoseconds: heartbeatInterval.nanoseconds / 16) }

    /// A one-sentence description of the first invalid option found; nil if none is found.
    ///
    /// ``unwrittenBytes`` is not checked here, but by ``NodeConfiguration``.
    package var problem: String? {
        if heartbeatInterval.nanoseconds == 0 { return "the heartbeat interval is zero" }
        if electionTimeoutMinimum < heartbeatInterval * 4 {
            return "the election timeout is less than four heartbeat intervals"
        }
        if electionTimeoutMaximum <= electionTimeoutMinimum {
            return "the longest election timeout is not longer than the shortest"
        }
        if electionDelayAfterDisconnect.upperBound.nanoseconds == .max {
            return "electionDelayAfterDisconnect must have a finite upper bound"
        }
        if !(0...500_000 ~= clockDrift) {
            return "invalid clock drift \(clockDrift): expected 0 to 500,000 parts per million"
        }
        if appendBytes < 1 || inflightMessages < 1 || inflightBytes < 1 || waitingReads < 1 {
            return
                "appendBytes, inflightMessages, inflightBytes and waitingReads must be at least 1"
        }
        return nil
    }
}
