// SPDX-License-Identifier: Apache-2.0

/// A coverage point that only runs with value files can reach.
package enum ValueMark: Int, CaseIterable, Sendable {
    case valuesWritten
    case valuesLoaded
    /// An entry waited for a load.
    case applyAwaitedLoad
    /// An entry waited because the write buffer was full.
    case applyAwaitedWrite
    case valuesCompacted
    case valueFileDeleted
    /// A job finished after its state had been replaced.
    case valueJobOutlivedState
    case valueWriteRefused
    case crashedWhileSpilling
    case manifestWritten
    case manifestSent
    /// A part of a snapshot referred to blocks that its receiver had.
    case snapshotDeltaSent
    /// A member deleted the snapshot that preceded its newest manifest, because that snapshot kept too many files
    /// alive.
    case previousSnapshotDropped
    case startedFromManifest
    case manifestReadWithoutBudget
    case valueFileDamaged
    /// A running member could not read a value, and began to rebuild its state.
    case valueDamageFound
    /// A member had an intact state again after it had found a damaged value.
    case valueDamageRepaired
    /// A member has written a value over its damaged copy.
    case valueRepairedInPlace
    /// A member has found a snapshot from which it can recompute a lost value by replaying the log.
    case valueRebuiltFromLog
}
