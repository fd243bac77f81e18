// SPDX-License-Identifier: Apache-2.0

// Reads that trap outside the event loop, although their names do not say so.
extension RaftNode where Machine: ~Copyable {
    /// The same as `assumeOnEventLoop().clusterTime`.
    @_documentation(visibility: internal)
    @available(
        *, deprecated, message: "traps off the event loop; use status() or assumeOnEventLoop()"
    )
    public var clusterTime: ClusterTime { assumeOnEventLoop().clusterTime }

    /// The same as `assumeOnEventLoop().configuration`.
    @_documentation(visibility: internal)
    @available(
        *, deprecated, message: "traps off the event loop; use status() or assumeOnEventLoop()"
    )
    public var configuration: Configuration? { assumeOnEventLoop().configuration }

    /// The same as `assumeOnEventLoop().machineVersion`.
    @_documentation(visibility: internal)
    @available(
        *, deprecated, message: "traps off the event loop; use status() or assumeOnEventLoop()"
    )
    public var machineVersion: MachineVersion? { assumeOnEventLoop().machineVersion }

    /// The same as `assumeOnEventLoop().standby`.
    @_documentation(visibility: internal)
    @available(
        *, deprecated,
        message: "traps off the event loop; use standbyState() or assumeOnEventLoop()"
    )
    public var standby: StandbyState { assumeOnEventLoop().standby }

    /// The same as `assumeOnEventLoop().isStateSound`.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "traps off the event loop; use assumeOnEventLoop()")
    public var isStateSound: Bool { assumeOnEventLoop().isStateSound }

    /// The same as `assumeOnEventLoop().refusesGrowth`.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "traps off the event loop; use assumeOnEventLoop()")
    public var refusesGrowth: Bool { assumeOnEventLoop().refusesGrowth }

    /// The same as `assumeOnEventLoop().logSpace`.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "traps off the event loop; use assumeOnEventLoop()")
    public var logSpace: LogSpace { assumeOnEventLoop().logSpace }

    /// The same as `assumeOnEventLoop().glance(_:)`.
    @_documentation(visibility: internal)
    @available(
        *, deprecated, message: "traps off the event loop; use read(.stale) or assumeOnEventLoop()"
    )
    public func glance<Result>(_ body: (borrowing Machine) -> Result) -> Result {
        assumeOnEventLoop().glance(body)
    }

    /// The same as `assumeOnEventLoop().visitUncommittedCommands(after:_:)`.
    @_documentation(visibility: internal)
    @available(*, deprecated, message: "traps off the event loop; use assumeOnEventLoop()")
    public func visitUncommittedCommands(after index: LogIndex, _ body: (ByteReader) -> Void)
        -> LogIndex
    {
        assumeOnEventLoop().visitUncommittedCommands(after: index, body)
    }
}
