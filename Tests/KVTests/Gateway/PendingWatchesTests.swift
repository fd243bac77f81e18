// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import KVGateway

@Suite struct `Pending watches` {
    @Test(arguments: [0, UInt32.max - 4])
    func `are found once by their reply, in any order and across a wrap-around`(first: UInt32) {
        var pending = PendingWatches()
        for step in 0..<6 as Range<UInt8> {
            pending.add([[step]], in: 0, byteCount: 1, as: first &+ 2 * UInt32(step))
        }
        for step in [3, 5, 0, 2, 1, 4] as [UInt8] {
            let reply = first &+ 2 * UInt32(step)
            let found = [reply &- 1, reply &+ 1, reply, reply].map {
                pending.remove($0)?.watch.keys
            }
            #expect(found == [nil, nil, [[step]], nil])
        }
        #expect(pending.isEmpty)
    }
}
