// SPDX-License-Identifier: Apache-2.0

/// Builds a long string and its digest in slices: an old value, padded with zeros, with a patch written over it.
///
/// It is a class so that the partial string is not copied with each slice.
final class StringBuilder {
    private var bytes: [UInt8]
    private(set) var digest: ValueDigest = ValueDigest()
    private let old: ByteView
    private let patch: ByteView
    private let offset: Int
    private let length: Int

    /// The caller keeps the bytes of both views alive and unchanged.
    init(_ old: ByteView = .empty, patch: ByteView, at offset: Int = 0, capacity: Int = 0) {
        (self.old, self.patch, self.offset) = (old, patch, offset)
        length = max(old.count, offset + patch.count)
        bytes = LongValues.array(capacity: max(length, capacity))
    }

    /// - Returns: Whether the string is complete.
    func proceed(_ steps: inout Int) -> Bool {
        let start: Int = bytes.count
        let end: Int = min(length, start + LongValues.byteCount(forSteps: max(0, steps)))
        let patched: Range<Int> = offset..<offset + patch.count
        while bytes.count < end {
            let next: Int = bytes.count
            let stop: Int = min(end, next < offset ? offset : end)
            if patched.contains(next) {
                bytes.append(patch[next - offset..<min(end, patched.upperBound) - offset])
            } else if next < old.count {
                bytes.append(old[next..<min(stop, old.count)])
            } else {
                bytes.append(zeros: stop - next)
            }
        }
        if end > start { bytes.withView { digest.add($0, from: start) } }
        steps -= (end - start) / Semantics.bytesPerStep
        return end == length
    }

    /// Gives up the complete string.
    func take() -> [UInt8] { exchange(&bytes, with: []) }
}
