// SPDX-License-Identifier: Apache-2.0

extension RaftNode where Machine: ~Copyable {
    /// A stream of everything that this member has to log.
    ///
    /// ```swift
    /// for await event in node.logEvents where event.level >= .info { print(event) }
    /// ```
    /// The stream has every ``NodeEvent`` and ``ContainmentEvent``, the changes of ``GroupHealth``, and the refusals of
    /// the node's client services. The observers of those events still receive them. See <doc:LogsAndMetrics>.
    ///
    /// Each access creates a stream, which finishes when the node has stopped. The first stream begins with up to 64
    /// earlier events, so you can create it after you have started the node. A stream buffers 1,024 events, and drops the
    /// oldest if its consumer falls behind.
    public var logEvents: AsyncStream<RaftLogEvent> { lane.logFeed.makeStream() }

    /// Adds an event to ``logEvents``. The closure is called only if a stream receives the event.
    package func log(_ event: @escaping @Sendable () -> RaftLogEvent) {
        lane.logFeed.publish(event)
    }
}
