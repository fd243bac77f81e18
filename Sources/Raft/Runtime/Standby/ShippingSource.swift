// SPDX-License-Identifier: Apache-2.0

/// One member of the source cluster, whose state and log a standby cluster copies.
///
/// ``RaftNode`` conforms. For a member in another process, forward these calls to its node over your own connection.
public protocol ShippingSource: Sendable {
    /// Returns the member's ``NodeStatus/cluster``.
    /// - Throws: If the member cannot be reached.
    func clusterID() async throws -> ClusterID?

    /// Reads the member's applied log entries, or finds a snapshot, for a standby to copy.
    /// - Throws: The member's ``ShippingError``, or any error if it cannot be reached.
    func ship(_ request: ShippingRequest) async throws -> Shipment

    /// Reads a part of a snapshot, or returns `nil` if the snapshot no longer exists.
    /// - Parameters:
    ///   - index: The snapshot's index.
    ///   - offset: The byte offset of the part.
    ///   - count: The number of bytes. The result is shorter only at the end of the file.
    /// - Throws: If the member cannot be reached.
    func readSnapshot(at index: LogIndex, from offset: Int, count: Int) async throws -> [UInt8]?
}

extension RaftNode: ShippingSource where Machine: ~Copyable {
    /// Returns the id of this member's cluster, which is ``NodeStatus/cluster``.
    public func clusterID() async -> ClusterID? { await status().cluster }

    /// Reads part of a snapshot file like ``readSnapshot(at:from:count:completion:)``, and waits for the result.
    /// - Parameters:
    ///   - index: The snapshot's index.
    ///   - offset: The byte offset of the part.
    ///   - count: The number of bytes to read.
    public func readSnapshot(at index: LogIndex, from offset: Int, count: Int) async -> [UInt8]? {
        await withCheckedContinuation { caller in
            readSnapshot(at: index, from: offset, count: count) { caller.resume(returning: $0) }
        }
    }
}
