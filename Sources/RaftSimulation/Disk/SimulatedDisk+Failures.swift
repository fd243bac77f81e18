// SPDX-License-Identifier: Apache-2.0

public import Raft

extension SimulatedDisk {
    /// The disk operations that can be made to fail.
    public enum Operation: Int, Hashable, Sendable, CaseIterable {
        /// Opening a file that exists.
        case open
        /// Creating a file.
        case create
        /// Reading a file or its size.
        case read
        /// Writing.
        case write
        /// Syncing a file.
        case sync
        /// Truncating or extending a file.
        case truncate
        /// Renaming a file.
        case rename
        /// Removing a file.
        case remove
        /// Listing a directory.
        case list
        /// Creating a directory.
        case createDirectory
        /// Syncing a directory.
        case syncDirectory
        /// Taking a lock.
        case lock

        var changesSomething: Bool {
            switch self {
            case .open, .read, .list: false
            case .create, .write, .sync, .truncate, .rename, .remove: true
            case .createDirectory, .syncDirectory, .lock: true
            }
        }
    }

    /// The error reason with which disk operations fail once the simulated machine has stopped. See ``stop(after:)``.
    public static let stopped = FileError.Reason.other(Int32.max)

    /// Whether the machine has stopped, so that operations fail until ``kill()`` or
    /// ``crash(_:random:)``.
    public var isStopped: Bool { state.stopsAfter.map { state.operationCount >= $0 } ?? false }

    /// Stops the simulated machine when ``operationCount``, its count of mutating disk operations,
    /// reaches the given number.
    ///
    /// Every later operation throws ``stopped``.
    public func stop(after operation: Int) { state.stopsAfter = operation }

    /// Makes one future disk operation fail.
    /// - Parameters:
    ///   - operation: The kind of operation.
    ///   - number: Which operation of that kind fails, counting from now. The next one is 1.
    ///   - reason: The reason in the thrown error.
    ///   - partial: For a write, the number of bytes that are written before it fails.
    public func fail(
        _ operation: Operation, number: Int = 1, with reason: FileError.Reason, partial: Int = 0
    ) {
        precondition(number > 0, "failing operation number \(number) from now on")
        state.failures.append(
            SimulatedDiskFailure(
                operation: operation, number: number, reason: reason, partial: partial))
    }

    /// Makes the disk full, or gives it free space again.
    /// - Parameter fullness: The operations to refuse, or `nil` for a disk with free space.
    public func fill(_ fullness: FullDisk?) { state.fullness = fullness }
}

/// The operations that a full disk refuses.
public enum FullDisk: Hashable, Sendable, CaseIterable {
    /// The full disk refuses to grow files, but existing data can be overwritten.
    case growth
    /// All writes and file creations fail, as on a copy-on-write file system.
    case everything
}

/// Counts of the injected disk failures that actually took effect.
public struct DiskIncidents: Hashable, Sendable {
    /// The number of disk operations that failed by injection, other than for lack of space.
    public internal(set) var failedOperations = 0
    /// The number of failed syncs that dropped data.
    public internal(set) var droppedSyncs = 0
    /// The number of operations refused for lack of space.
    public internal(set) var refusedForSpace = 0
    /// The number of reads of unreadable data.
    public internal(set) var failedReads = 0
    /// The number of files that lost data in the last power failure.
    public internal(set) var filesCutShort = 0

    /// Creates a value with all counts at zero.
    public init() {}

    /// Whether an operation failed because of an injected fault.
    ///
    /// A lack of space does not count, because it is not a reason for a member to stop.
    public var isAnythingFailed: Bool { failedOperations + failedReads > 0 }
}

/// An injected failure that is scheduled for a future operation.
struct SimulatedDiskFailure {
    let operation: SimulatedDisk.Operation
    var number: Int
    let reason: FileError.Reason
    let partial: Int
}

/// The error that an operation throws inside the simulated disk.
struct SimulatedFailure: Error {
    let reason: FileError.Reason
    let partial: Int
    /// True if `fail(_:number:with:partial:)` scheduled the disk failure, and false if the
    /// simulated machine has stopped.
    let isInjected: Bool
}
