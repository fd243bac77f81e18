// SPDX-License-Identifier: Apache-2.0

/// An output of a state machine that can be large.
///
/// The library does not serialize such an output for a client session or an idempotency token if it is too long to be kept.
@_documentation(visibility: internal)
public protocol MeasuredOutput {
    /// A lower bound on the number of bytes that the serialized output takes.
    var minimumEncodedLength: Int { get }
}
