// SPDX-License-Identifier: Apache-2.0

/// Describes the last log entry that a snapshot covers, from the first bytes of its file.
///
/// Use this type to describe a snapshot that you read in parts. Unlike ``Backup``, it does not verify the file.
@_documentation(visibility: internal)
public struct SnapshotHeader: Sendable {
    /// The cluster in which the snapshot was taken.
    public let cluster: ClusterID
    /// The index of the last entry that the snapshot covers.
    public let index: LogIndex
    /// The term of the last entry that the snapshot covers.
    public let term: Term
    /// The cluster time of the last entry that the snapshot covers.
    public let time: ClusterTime

    /// Reads the header.
    /// - Parameter reader: A reader at the first byte of a snapshot file.
    /// - Throws: If the header is damaged or has an unknown format, or the reader ends within it.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        let head: SnapshotHead = try SnapshotHead(from: &reader)
        guard head.version == Snapshot.version else {
            throw DecodingFailure("snapshot format \(Snapshot.version)", at: reader.position)
        }
        (cluster, time) = (head.cluster, head.origin.time)
        (index, term) = (head.origin.last.index, head.origin.last.term)
    }
}
