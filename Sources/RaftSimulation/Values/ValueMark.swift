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
    /// A member deleted the snapshot before a manifest, because it kept too many files alive.
    case previousSnapshotDropped
    case startedFromManifest
    case manifestReadWithoutBudget
    case valueFileDamaged
    /// A running member could not read a value, and began to rebuild its state.
    case valueDamageFound
    /// A member had an intact state again after that.
    case valueDamageRepaired
    /// A member has written a value over its damaged copy.
    case valueRepairedInPlace
    /// A member has found a snapshot from which the log derives a lost value.
    case valueRebuiltFromLog
}
