// SPDX-License-Identifier: Apache-2.0

import KVClient

extension CommandChecks {
    func bloomFilters() async throws {
        try await kv.bfReserve("f", errorRate: 0.0001, capacity: 3, expansion: 0)
        expect(try await kv.bfAdd("f", item: "a"), true)
        expect(try await kv.bfMadd("f", items: ["a", 1, 2, 3]), [false, true, true])
        expect(try await kv.bfExists("f", item: 3), false)
        expect(try await kv.bfMexists("f", items: [1, "b"]), [true, false])
        expect(try await kv.bfCard("f"), 3)
    }
}
