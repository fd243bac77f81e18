// SPDX-License-Identifier: Apache-2.0

/// A failure other than one of the object store or of a local file.
package enum ArchiveError: Error, CustomStringConvertible {
    case damaged(key: String, reason: String)
    /// The archive cannot do what was asked for.
    case refused(String)
    /// The cluster no longer has the entries or the snapshot.
    case gone
    /// The cluster cannot answer at the moment.
    case unavailable(String)

    package var description: String {
        switch self {
        case .damaged(let key, let reason): "the object \(key) \(reason)"
        case .refused(let text), .unavailable(let text): text
        case .gone: "the cluster no longer has the log or the snapshot that the archive needs"
        }
    }
}
