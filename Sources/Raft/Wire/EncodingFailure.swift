// SPDX-License-Identifier: Apache-2.0

/// The reason why a value cannot be encoded. It is a class so that a ``ByteWriter`` stays small.
@usableFromInline
package final class EncodingFailure: Error, CustomStringConvertible {
    @usableFromInline package let description: String

    init(_ description: String) { self.description = description }
}
