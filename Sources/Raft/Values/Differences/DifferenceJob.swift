// SPDX-License-Identifier: Apache-2.0

/// The work of the reader thread for a snapshot that is sent as differences from one that the receiver has (its basis).
package enum DifferenceJob: Sendable {
    /// On the receiver, compute one page of block checksums of its own snapshot, starting at block `first`.
    case sign(SnapshotBasis, first: Int)
    /// On the sender, read a part of a snapshot, and encode it as differences from the receiver's own snapshot.
    case encode(Snapshot, Range<Int>, BasisSignature, for: MemberID)
    /// On the receiver, rebuild a snapshot part from a delta and its own snapshot, and write the part.
    case apply(SnapshotDelta, SnapshotBasis)

    package enum Done: Sendable {
        /// The checksums of the snapshot's blocks from `first` on. The array is empty if the blocks could not be read.
        case signed(SnapshotBasis, first: Int, [BlockSignature])
        /// A snapshot part, encoded as a delta for a member. Its term is not filled in yet.
        case encoded(SnapshotDelta, for: MemberID)
        /// The delta could not be applied, because the receiver's own snapshot is gone or damaged.
        case notApplied
    }

    /// Runs this step of a delta snapshot transfer.
    /// - Returns: nil if a snapshot part cannot be read until a damaged value has been repaired. The member that sends
    ///   the snapshot then tries that part again when it retransmits.
    func run(on snapshots: inout SnapshotStore) -> LogReader.Done? {
        switch self {
        case .sign(let basis, let first):
            return .difference(
                .signed(basis, first: first, Self.sign(basis, from: first, &snapshots)))
        case .encode(let snapshot, let part, let signature, let member):
            let margin: Int = signature.blockBytes
            let start: Int = max(0, part.lowerBound - margin)
            let window: Range<Int> = start..<min(snapshot.byteCount, part.upperBound + margin)
            guard let bytes = snapshots.bytes(window, of: snapshot) else {
                return snapshots.awaitsRepair
                    ? nil : .snapshotRead(snapshot, from: part.lowerBound, [], for: member)
            }
            let range: Range<Int> = part.lowerBound - start..<part.upperBound - start
            let delta: SnapshotDelta = SnapshotDelta(
                term: .zero, snapshot: snapshot, seed: signature.seed, offset: part.lowerBound,
                checksum: CRC32C.checksum(bytes, in: range),
                pieces: DeltaEncoder(signature).pieces(of: range, in: bytes))
            return .difference(.encoded(delta, for: member))
        case .apply(let delta, let basis):
            guard let bytes = Self.decode(delta, basis, &snapshots) else {
                return .difference(.notApplied)
            }
            do throws(FileError) { try snapshots.receive(bytes, at: delta.offset) } catch {
                return .snapshotNotReceived(error)
            }
            return .snapshotReceived(delta.offset + bytes.count)
        }
    }

    private static func sign(
        _ basis: SnapshotBasis, from first: Int, _ snapshots: inout SnapshotStore
    ) -> [BlockSignature] {
        let (blocks, size): (Range<Int>, Int) = (basis.page(from: first), basis.blockBytes)
        let bytes: [UInt8] =
            snapshots.bytes(first * size..<blocks.upperBound * size, of: basis) ?? []
        return stride(from: 0, to: bytes.count, by: size).map {
            BlockSignature(of: bytes, in: $0..<$0 + size, seed: basis.seed)
        }
    }

    private static func decode(
        _ delta: SnapshotDelta, _ basis: SnapshotBasis, _ snapshots: inout SnapshotStore
    ) -> [UInt8]? {
        var bytes: [UInt8] = []
        var copies: [(source: Range<Int>, start: Int)] = []
        bytes.reserveCapacity(delta.byteCount)
        for piece in delta.pieces {
            switch piece {
            case .literal(let literal): bytes += literal
            case .copy(let range):
                copies.append((range, bytes.count))
                bytes += repeatElement(0, count: range.count)
            }
        }
        // Read the ranges to copy in ascending order. If the receiver's own snapshot is a manifest, each seek costs the
        // read of one of the manifest's blocks.
        for (source, start) in copies.sorted(by: { $0.source.lowerBound < $1.source.lowerBound }) {
            guard let copied = snapshots.bytes(source, of: basis) else { return nil }
            bytes.replaceSubrange(start..<start + source.count, with: copied)
        }
        return CRC32C.checksum(bytes, in: bytes.indices) == delta.checksum ? bytes : nil
    }
}

extension SnapshotStore {
    /// Reads a range of a snapshot; nil unless the whole range could be read.
    fileprivate mutating func bytes(_ range: Range<Int>, of snapshot: Snapshot) -> [UInt8]? {
        let bytes: [UInt8]? = try? read(snapshot, from: range.lowerBound, count: range.count)
        return bytes?.count == range.count ? bytes : nil
    }

    /// Reads a range of the receiver's own snapshot (the basis of a delta transfer) without full verification.
    ///
    /// That is safe: a damaged block matches nothing on the sender, and each rebuilt part is verified by its
    /// checksum.
    fileprivate mutating func bytes(_ range: Range<Int>, of basis: SnapshotBasis) -> [UInt8]? {
        let bytes: [UInt8]? = try? read(
            basis.snapshot, from: range.lowerBound, count: range.count, verifiesAll: false)
        return bytes?.count == range.count ? bytes : nil
    }
}
