// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import SwiftRaftObjectStore
internal import SwiftRaftPlatform

extension ArchiveOptions {
    /// Tests on a new thread that the store can be written and listed, and calls back with `OK` or the reason why not.
    func test(completion: @escaping @Sendable (KVReply) -> Void) {
        Thread.spawn(name: "kvd-archive-try") {
            do {
                let store: any ObjectStore = try openStore()
                try store.prepareForWriting()
                _ = try store.list(prefix: "", startAfter: nil, limit: 1, delimited: true)
                completion(.ok)
            } catch {
                completion(.error(KVError("\(error)")))
            }
        }
    }
}
