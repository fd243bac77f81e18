// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

/// Decodes and hashes a long string of a `RESTORE` payload in slices, and prepares the memory for its element.
///
/// It is a class so that the partial string is not copied with each slice.
final class RestoredString {
    private(set) var bytes: [UInt8]
    private(set) var digest: ValueDigest = ValueDigest()
    /// nil once it is decoded.
    private var stored: RDBStoredString?
    private let element: LongArguments

    /// - Parameter kind: The type of the value that the string belongs to.
    init(_ stored: RDBStoredString, of kind: RDBValueKind?) {
        self.stored = stored
        bytes = LongValues.array(capacity: stored.length)
        element = LongArguments(
            elementOf: stored.length, copies: kind == .string ? 0 : kind == .sortedSet ? 2 : 1)
    }

    /// - Returns: Whether everything is done.
    func proceed(_ steps: inout Int, for values: LongValues) throws(KVError) -> Bool {
        if var rest = stored.take() {
            let start: Int = bytes.count
            bytes.withView { digest.reopen($0) }
            do throws(RDBError) {
                let end: Int = start + LongValues.byteCount(forSteps: max(1, steps))
                if try !rest.decode(into: &bytes, until: end) { stored = rest }
            } catch {
                throw KVError(error)
            }
            bytes.withView { digest.add($0, from: start) }
            steps -= (bytes.count - start) / Semantics.bytesPerStep
        }
        return stored == nil && element.proceed(spending: &steps, for: values)
    }
}
