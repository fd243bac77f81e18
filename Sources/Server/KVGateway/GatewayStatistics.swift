// SPDX-License-Identifier: Apache-2.0

/// What a member has done for its clients since it started, or since `CONFIG RESETSTAT`.
public struct GatewayStatistics: Sendable, Equatable {
    /// Connections accepted.
    public internal(set) var connectionsReceived: UInt64 = 0
    /// Connections refused because there were too many.
    public internal(set) var connectionsRejected: UInt64 = 0
    /// Connections closed because their clients held memory that others waited for.
    public internal(set) var connectionsEvicted: UInt64 = 0
    /// Commands executed or refused.
    public internal(set) var commandsProcessed: UInt64 = 0
    /// Bytes received.
    public internal(set) var inputBytes: UInt64 = 0
    /// Bytes sent.
    public internal(set) var outputBytes: UInt64 = 0
    /// Keys that were read and existed.
    public internal(set) var keyspaceHits: UInt64 = 0
    /// Keys that were read and did not exist.
    public internal(set) var keyspaceMisses: UInt64 = 0
    /// Error replies.
    public internal(set) var errorReplies: UInt64 = 0
    /// Batches proposed.
    public internal(set) var writeRounds: UInt64 = 0
    /// Reads of the node, each for any number of commands.
    public internal(set) var readRounds: UInt64 = 0
    /// Writes whose outcome is unknown.
    public package(set) var writesInDoubt: UInt64 = 0

    /// Creates statistics that are all zero.
    public init() {}

    /// Adds the counters that a front end keeps.
    mutating func add(frontEnd other: GatewayStatistics) {
        connectionsReceived &+= other.connectionsReceived
        connectionsRejected &+= other.connectionsRejected
        connectionsEvicted &+= other.connectionsEvicted
        commandsProcessed &+= other.commandsProcessed
        inputBytes &+= other.inputBytes
        outputBytes &+= other.outputBytes
        errorReplies &+= other.errorReplies
        writesInDoubt &+= other.writesInDoubt
    }
}
