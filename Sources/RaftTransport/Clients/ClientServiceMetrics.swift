// SPDX-License-Identifier: Apache-2.0

/// The gauges of a ``ClientService``, and its counters since it started.
public struct ClientServiceMetrics: Hashable, Sendable {
    /// The number of authenticated connections that are open now.
    public internal(set) var connections: Int = 0
    /// The bytes of responses that wait for clients to read them.
    public internal(set) var unsentBytes: Int = 0
    /// The number of commands received, including retries and refused ones.
    public internal(set) var commands: Int = 0
    /// The number of queries received, including retries and refused ones.
    public internal(set) var queries: Int = 0
    /// The number of refused connections and requests, by reason.
    public internal(set) var refusals: [ClientRefusal: Int] = [:]
}
