// SPDX-License-Identifier: Apache-2.0

/// Corrects one flipped bit in the header of the newest log segment.
///
/// Recovery skips an older segment with a damaged header, because the next header has the term and the vote. The newest
/// has no successor. Two valid headers differ in several bits, so at most one is a single flip away from the damaged one.
enum HeaderCorrection {
    /// Tries to correct one flipped bit in the header of the newest log segment, and syncs the correction.
    /// - Returns: A description of the damage; nil if the header is intact, or could not be corrected.
    static func attempt(in fileSystem: any FileSystem, of identity: Identity) -> String? {
        guard let number = try? Storage.segmentNumbers(in: fileSystem).last,
            let file = try? fileSystem.open(Storage.segmentPath(number), .update)
        else { return nil }
        defer { fileSystem.close(file) }
        func isValid(_ block: [UInt8]) -> Bool {
            (try? SegmentHeader(block, number: number, identity: identity)) != nil
        }
        var block: [UInt8] = []
        _ = try? fileSystem.read(file, at: 0, count: SegmentHeader.blockLength, into: &block)
        guard block.count == SegmentHeader.blockLength, !isValid(block) else { return nil }
        for bit in 0..<8 * block.count {
            var corrected: [UInt8] = block
            corrected[bit / 8] ^= 1 << UInt8(bit % 8)
            guard isValid(corrected) else { continue }
            do throws(FileError) {
                try fileSystem.write(file, at: 0, corrected)
                try fileSystem.sync(file)
            } catch {
                return nil
            }
            return
                "\(Storage.segmentPath(number)) had a flipped bit at byte \(bit / 8), which was corrected"
        }
        return nil
    }
}
