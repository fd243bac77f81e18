// SPDX-License-Identifier: Apache-2.0

/// An output that can be large. The library does not serialize one that is too long to be kept for retries.
package protocol MeasuredOutput {
    /// A lower bound on the number of bytes that the serialized output takes.
    var minimumEncodedLength: Int { get }
}
