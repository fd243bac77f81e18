// SPDX-License-Identifier: Apache-2.0

/// A durable state machine that changes its schema when a new machine version becomes active.
///
/// See <doc:SchemaMigrations>.
public protocol MigratingStateMachine: DurableStateMachine {
    /// Changes the state from the previous machine version to `version`, in the open transaction.
    ///
    /// Each version from 1 on takes effect once, in order, and at the same position in the log on all members. A new
    /// cluster runs the migrations up to its first active version before any command.
    /// - Parameter version: The version that becomes active.
    /// - Throws: If the migration fails. The member stops without a commit, and tries again at its next start.
    func migrate(to version: MachineVersion) throws
}

extension DurableStateMachine {
    /// Whether the state machine is a ``MigratingStateMachine``.
    package static var hasMigrations: Bool { self is any MigratingStateMachine.Type }
}
