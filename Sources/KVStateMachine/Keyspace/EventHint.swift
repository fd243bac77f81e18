// SPDX-License-Identifier: Apache-2.0

/// What a command reports for its keyspace notifications, beyond what the ``ChangeRecorder`` sees of its keys.
struct EventHint {
    var variant: EventVariant = .standard
    /// True if the command has its events even if it leaves its key as it was.
    var isUnconditional: Bool = false
}
