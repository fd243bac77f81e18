// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSearch

/// Owns the open queries of a store, and bounds the memory of their versions.
final class OpenQueries {
    /// The memory that all versions may keep. Tests have less.
    var versionLimit: Int = 64 << 20
    /// What closed queries have left to free.
    var garbage: Garbage = Garbage()
    /// Those of each index that has any, the oldest first.
    private var queries: [[OpenQuery]] = []

    deinit { close { _ in true } }

    /// The lower of two upper bounds for each index. One counts shared copies several times, and the other also freed ones.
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
            // Few queries need a particular document, so a large one must not close them all.
            let limit: Int = max(versionLimit / 64, versionLimit * 3 / 4 - versionBytes)
            for query in same { query.save(entry, ofAtMost: limit, &shared) }
        }
        enforceLimit()
    }

    /// Closes the queries that keep the most. They start again on a newer version.
    func enforceLimit() {
        while versionBytes > versionLimit {
            let most: Int = queries.joined().reduce(0) { max($0, $1.keptBytes) }
            close { $0.keptBytes == most }
        }
    }
}
