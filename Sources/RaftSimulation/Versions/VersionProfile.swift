// SPDX-License-Identifier: Apache-2.0

/// The releases of the program in a simulation of rolling upgrades, and which of them members start with.
public struct VersionProfile: Hashable, Sendable {
    /// The number of programs, each supporting one more machine version than the previous one.
    ///
    /// With 1, all members run the same program. If the state machine declares several versions,
    /// there are at most that many programs. If it declares only one, it behaves the same in all of
    /// them.
    public var count: UInt64 = 1
    /// Whether each member starts with its own random program. If `false`, all start with the
    /// oldest.
    public var isMixed = true
    /// Whether the simulated releases are the ``count`` newest that the state machine allows, instead of the oldest.
    package var endsAtNewest: Bool = false

    /// Creates a profile with a single program.
    public init() {}
}
