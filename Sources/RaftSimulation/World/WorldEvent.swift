// SPDX-License-Identifier: Apache-2.0

/// An event in the scheduler's heap.
///
/// Members are identified by position. `life` is a member's incarnation; an event for one that has ended is ignored.
enum WorldEvent {
    /// An event of the group with this ``SimulatedGroup/number``.
    case group(Int, GroupEvent)
    /// An event of the simulated network.
    case network(NetworkEvent)
    /// A member tries to connect to another. Unordered networks only.
    case connect(from: Int, to: Int, life: Int)
    /// A member learns that the connection from another member has broken. Unordered networks only.
    case disconnected(at: Int, from: Int, life: Int)
    /// A link fault ends. The event is ignored if all links were healed after it was scheduled, which changes `round`.
    case heal(LinkImpairment, round: Int)
    /// A flapping partition takes effect again.
    case flap(Int, round: Int)
    /// A closure of ``Scheduler/after(_:_:)`` is due.
    case task(Int)
}

/// An event that concerns one group.
enum GroupEvent {
    /// A member runs an event-loop iteration.
    case turn(member: Int, life: Int)
    /// A member's timer fires. Its deadline may have moved since the timer was set.
    case timer(member: Int, life: Int)
    /// The log thread finishes its current batch of jobs.
    case logDone(member: Int, life: Int)
    /// The reader thread finishes its current job.
    case readerDone(member: Int, life: Int)
    /// A job for the value files may be done.
    case valuesDone(member: Int, life: Int)
    /// A slice of entries has been applied.
    case applied(member: Int, life: Int)
    /// A member restarts.
    case restart(member: Int, life: Int)
    /// The fault at this index of the schedule is due.
    case fault(Int)
    /// A member's planned crash may be due, or its full disk may have free space again.
    case trouble(member: Int)
    /// The simulator makes a linearizable read on a member that may be out of date, to detect stale reads.
    case probe(member: Int, life: Int)
    /// An operator requests a snapshot or a backup.
    case maintenance
    /// A simulated operator looks for members that have halted at a command that crashes them.
    case haltVisit
    /// A client makes its next calls.
    case client(Int)
    /// A caller cancels its call. `number` is the sequence number or read token by which the member knows the call.
    case giveUp(call: Int, number: UInt64, member: Int, life: Int)
    /// A client with a session takes its next step.
    case session(Int)
    /// Data, a connect or a close arrives on a connection between a simulated client and a server.
    case parcel(slot: Int)
    /// A simulated client's timer fires. It is ignored unless `number` is that of the timer that the client set last.
    case alarm(user: Int, number: Int)
}
