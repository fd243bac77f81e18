// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftDocuments

/// The replicated behavior of indexes and queries, which changes only with a machine version.
package enum SearchRules: Sendable {
    /// The behavior of release 0.3.0. It applies to old logs, and until all members have been upgraded.
    case release3
    case current

    var forPaths: DocumentRules { self == .release3 ? .release3 : .current }
}
