// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSearch

/// The indexes that a member's store cannot search yet. It is not part of the state.
package struct IndexHealth: Equatable, Sendable {
    package struct Build: Equatable, Sendable {
        package let name: [UInt8]
        /// From 0 to 1.
        package let progress: Double
    }

    package private(set) var builds: [Build] = []
    /// True while the builds are paused because memory is over its limit.
    package private(set) var lacksMemory: Bool = false

    /// The indexes that answer by the rules of an earlier machine version, until they have been built again.
    package private(set) var upgrades: [Build] = []

    package init() {}

    package init(of store: borrowing KVStore) {
        for index in store.search.allUnbuilt {
            let build: Build = Build(name: index.contents.definition.name, progress: index.progress)
            if index.isSuccessor { upgrades.append(build) } else { builds.append(build) }
        }
        lacksMemory = !builds.isEmpty && BackgroundIndexing.lacksMemory(store)
    }
}
