// SPDX-License-Identifier: Apache-2.0

/// The syntax of paths and what they select, which change only with a machine version.
package enum DocumentRules: Sendable {
    /// The behavior of release 0.3.0.
    case release3
    /// It accepts every path that `release3` accepts, so stored definitions of indexes stay valid.
    case current
}
