// SPDX-License-Identifier: Apache-2.0

/// A state machine that needs to know when its group follows another cluster.
///
/// Any state machine can be a standby. Adopt this protocol if yours stores facts about its own cluster, or derives
/// values from ``ApplyContext/index``. See <doc:LogShipping>.
public protocol StandbyStateMachine: StateMachine, ~Copyable {
    /// Tells the state machine that the group has become a standby.
    /// - Parameter argument: The argument of ``StandbyStep/stop(_:)``.
    mutating func becomeStandby(_ argument: [UInt8])

    /// Applies a command that was proposed on the standby itself. It must change only the ``localState``.
    /// - Parameters:
    ///   - command: A command without a session stamp or idempotency token.
    ///   - context: The position and the time in the standby's own log.
    /// - Returns: The output, or `nil` to reject the command.
    mutating func applyOnStandby(_ command: consuming Command, _ context: ApplyContext) -> Output?

    /// The state that belongs to the standby, and not to its source cluster. Keep it out of your captures for snapshots.
    var localState: [UInt8] { get }

    /// Restores the ``localState`` after the standby has loaded its own snapshot or a copy of the source cluster's.
    mutating func restore(localState: [UInt8])

    /// Tells the state machine that the group has been promoted, and executes its own commands from now on.
    /// - Parameters:
    ///   - argument: The argument of ``StandbyStep/promote(_:)``.
    ///   - context: The position in the group's own log. Its index can be lower than the source's was.
    mutating func becomePrimary(_ argument: [UInt8], _ context: ApplyContext)
}

extension StandbyStateMachine where Self: ~Copyable {
    /// The hooks through which the library calls a standby state machine.
    public static var _standby: _StandbySupport<Self>? {
        _StandbySupport(
            stop: { machine, argument in machine.becomeStandby(argument) },
            apply: { machine, command, context in machine.applyOnStandby(command, context) },
            localState: { machine in machine.localState },
            restore: { machine, state in machine.restore(localState: state) },
            promote: { machine, argument, context in machine.becomePrimary(argument, context) })
    }
}

extension StateMachine where Self: ~Copyable {
    /// The default for a state machine that is not a ``StandbyStateMachine``: `nil`. As a standby, it rejects all
    /// commands and keeps no state besides the source cluster's.
    public static var _standby: _StandbySupport<Self>? { nil }
}

/// The hooks through which generic state machine code calls a ``StandbyStateMachine``.
public struct _StandbySupport<Machine: StateMachine & ~Copyable>: Sendable {
    let stop: @Sendable (inout Machine, [UInt8]) -> Void
    let apply: @Sendable (inout Machine, Machine.Command, ApplyContext) -> Machine.Output?
    let localState: @Sendable (borrowing Machine) -> [UInt8]
    let restore: @Sendable (inout Machine, [UInt8]) -> Void
    let promote: @Sendable (inout Machine, [UInt8], ApplyContext) -> Void
}
