// SPDX-License-Identifier: Apache-2.0

/// Bounds what `SORT` and geospatial searches hold in memory at once. All databases of a store share it.
///
/// Without it, one logged command on a collection larger than memory would exhaust the memory of every member, and
/// again at each replay. It follows from the limits in the log, so all members refuse the same commands.
final class SortLimit {
    private var bytes: Int = .max
    /// See ``DataLimits/areLifted``.
    var isLifted: Bool = false

    /// In logs of release 0.3.0, a group has only its share of a node's memory, which may be very small.
    private static var minimumBytes: Int { 16 << 20 }
    /// The two copies of an element's record in a merge sort.
    private static var bytesPerElement: Int { 96 }

    /// Sets the bound to a quarter of the smallest `--resident-memory`, which is twice the limit on keys.
    func update(from limits: MemberLimits) {
        bytes = limits.keys.smallest().map { max(Self.minimumBytes, $0 / 2) } ?? .max
    }

    /// - Returns: The bytes that are left for sort weights after `count` elements of average size.
    /// - Throws: If the elements do not fit.
    @discardableResult
    func admit(_ count: Int, of elements: Elements) throws(KVError) -> Int {
        guard !isLifted else { return .max }
        guard bytes < .max, count > 0 else { return bytes }
        let needed: Int = count * (elements.byteCount / elements.count + Self.bytesPerElement)
        guard needed <= bytes else { throw refusal }
        return bytes - needed
    }

    var refusal: KVError {
        KVError(
            "TOOLARGE this command needs more than the \(bytes) bytes of memory that --resident-memory allows it; not executed"
        )
    }
}
