// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSearch

/// Owns the open queries of a store, and bounds the memory of their versions.
final class OpenQueries {
    /// The most memory that all index versions may retain together. Tests lower it.
    var versionLimit: Int = 64 << 20
    /// What closed queries have left to free.
    var garbage: Garbage = Garbage()
    /// The open queries, grouped by index and with the oldest first. No group is empty.
    private var queries: [[OpenQuery]] = []

    deinit { close { _ in true } }

    /// An upper bound on the memory that the versions retain.
    ///
    /// For each index, it takes the lower of two bounds. The sum of `keptBytes` counts shared copies several times, and
    /// `recentBytes` includes copies that have been freed.
    var versionBytes: Int {
        queries.reduce(0) { sum, same in
            let recent: Int = same[0].recentBytes
            return sum + (recent == 0 ? 0 : min(recent, same.reduce(0) { $0 + $1.keptBytes }))
        }
    }

    func add(_ query: OpenQuery) {
        guard let position = queries.firstIndex(where: { $0[0].index === query.index }) else {
            return queries.append([query])
        }
        queries[position].append(query)
    }

    func close(where isEnded: (OpenQuery) -> Bool) {
        for position in queries.indices {
            for query in queries[position] where isEnded(query) { query.close(into: &garbage) }
            queries[position].removeAll { $0.isClosed }
        }
        queries.removeAll { $0.isEmpty }
    }

    func willChange(_ entry: Entry) {
        for same in queries {
            var shared: PinnedDocument?
            // Skip saving a large document. Few queries will need it, and keeping it could force all of them to close.
            let limit: Int = max(versionLimit / 64, versionLimit * 3 / 4 - versionBytes)
            for query in same { query.save(entry, ofAtMost: limit, &shared) }
        }
        enforceLimit()
    }

    /// Closes the queries that retain the most memory, until the rest fit. Closed queries restart on a newer version.
    func enforceLimit() {
        while versionBytes > versionLimit {
            let most: Int = queries.joined().reduce(0) { max($0, $1.keptBytes) }
            close { $0.keptBytes == most }
        }
    }
}
