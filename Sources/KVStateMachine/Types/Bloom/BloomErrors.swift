// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftRDB

// Errors that the Bloom filter commands share.
extension KVError {
    init(_ introduction: String, _ problem: BloomProblem) {
        self.init(text: Array((introduction + problem.reason).utf8), isLimit: problem.isLimit)
    }

    // Clients compare these with the texts of RedisBloom.
    static let noFilter: KVError = KVError("ERR not found")
    static let filterExists: KVError = KVError("ERR item exists")
    static let filterIsFull: KVError = KVError("ERR non scaling filter is full")
    static let badFilterData: KVError = KVError("ERR received bad data")
}
