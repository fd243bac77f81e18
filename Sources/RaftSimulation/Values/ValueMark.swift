// SPDX-License-Identifier: Apache-2.0

/// A coverage point that only runs in which members keep values in value files can reach.
package enum ValueMark: Int, CaseIterable, Sendable {
    case valuesWritten
    case valuesLoaded
    /// Applying an entry waited for a value to be read from a value file.
    case applyAwaitedLoad
    /// Applying an entry waited because the write buffer for value files was full.
    case applyAwaitedWrite
    case valuesCompacted
    case valueFileDeleted
    /// A read or write of value files finished after the state machine that started it had been replaced.
    case valueJobOutlivedState
    case valueWriteRefused
    case crashedWhileSpilling
    case manifestWritten
    case manifestSent
    /// A snapshot was sent as a delta that referred to blocks that its receiver already had.
    case snapshotDeltaSent
    /// A member deleted the snapshot that preceded its newest manifest, because that snapshot kept
    /// too many value files from being deleted.
    case previousSnapshotDropped
    case startedFromManifest
    case manifestReadWithoutBudget
    case valueFileDamaged
    /// A running member could not read a value from its value files, and began to rebuild its state.
    case valueDamageFound
    /// A member had an intact state again after it had found a damaged value.
    case valueDamageRepaired
    /// A member has repaired a value file in place, by writing an intact value over the damaged bytes.
    case valueRepairedInPlace
    /// A member has found a snapshot from which it can recompute a lost value by replaying the log.
    case valueRebuiltFromLog
}
