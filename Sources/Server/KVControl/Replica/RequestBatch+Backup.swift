// SPDX-License-Identifier: Apache-2.0

internal import KVGateway

extension RequestBatch {
    /// True if it only takes or reads snapshots, which a replica can do without a majority.
    var onlyBacksUp: Bool {
        entries.count == messages.count
            && messages.allSatisfy { message in
                guard case .request(_, _, let details) = message else { return true }
                if case .other(.admin(.readSnapshot)) = details { return true }
                if case .other(.admin(.operations(.saveForDownload(isStale: true)))) = details {
                    return true
                }
                return false
            }
    }
}
